"""A wall clock for real servers that is ahead or behind: see wrong_clock.c."""
from hosts import preload


def environment(folder: str, seconds: int) -> dict[str, str]:
    """Builds the library in `folder`, and returns the variables for a server."""
    return {**preload.environment(folder, "wrong_clock"), "WRONG_CLOCK_S": str(seconds)}
