"""tools/figures: table.py lists the measurements and the rows of the page, runner.py and page.py
act on it, and each subject that is measured has a module."""
import os
import sys

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
# Use the tests' library to start servers and to connect to them.
sys.path.insert(0, os.path.join(ROOT, "tests", "lib"))
