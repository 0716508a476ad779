"""Runs a history that is known to fail: known_failure.py VIOLATION SIMULATOR [OPTION]...

Succeeds only if the simulator ends by itself with the status of a violation, and prints this one.
So neither a fix nor another fault goes unnoticed. tests/lib/summary.py counts the last line."""
import shlex
import subprocess
import sys

VIOLATED = 1


def main() -> int:
    violation, *command = sys.argv[1:]
    done = subprocess.run(command, stdout=subprocess.PIPE, stderr=subprocess.STDOUT, text=True,
                          errors="replace", check=False)
    print(shlex.join(command) + "\n" + done.stdout)
    if done.returncode == 0:
        print("This history no longer fails. If its fault is fixed, pin the seed with a coverage\n"
              "mark. If the seed has only drifted, find another one that shows the fault.")
        return 1
    if done.returncode != VIOLATED or violation not in done.stdout:
        print("This history fails in another way (status %d) than by: %s"
              % (done.returncode, violation))
        return 1
    print("Failed as expected: " + violation)
    return 0


if __name__ == "__main__":
    sys.exit(main())
