"""Files and values that tests build or read: AOF, RDB, JSON and the data of Redis."""
