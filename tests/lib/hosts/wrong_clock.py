"""A wall clock for real servers that is ahead or behind: see wrong_clock.c."""
import os
import subprocess


def environment(folder: str, seconds: int) -> dict[str, str]:
    """Builds the library in `folder`, and returns the variables for a server."""
    library = os.path.join(folder, "wrong_clock.so")
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), "wrong_clock.c")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
    sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    return {"LD_PRELOAD": library, "WRONG_CLOCK_S": str(seconds), "ASAN_OPTIONS": sanitizer}
