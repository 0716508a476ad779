"""Client libraries and frameworks, with the programs in their languages that drive them."""
