"""Libraries that a test preloads into real servers, from the C files of this directory."""
import os
import subprocess


def environment(folder: str, name: str) -> dict[str, str]:
    """Builds `name`.c in `folder`, and returns the variables with which a server loads it."""
    library = os.path.join(folder, name + ".so")
    source = os.path.join(os.path.dirname(os.path.abspath(__file__)), name + ".c")
    subprocess.run(["cc", "-shared", "-fPIC", "-o", library, source], check=True)
    sanitizer = os.environ.get("ASAN_OPTIONS", "") + ":verify_asan_link_order=0"
    return {"LD_PRELOAD": library, "ASAN_OPTIONS": sanitizer}
