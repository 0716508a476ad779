"""The code of tools/figures, which measures the numbers in docs/figures.md. table.py lists the
measurements and that page's rows, runner.py runs the measurements, and page.py writes the page.
Each measured subject has its own module."""
import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# Use the tests' library to start servers and to connect to them.
sys.path.insert(0, os.path.join(ROOT, "tests", "lib"))
