#!/usr/bin/python3
"""Executes a program under system call filters, as service managers and containers set them.

    sandbox.py RULE... -- PROGRAM [ARGUMENT...]

    UNIT        a systemd unit: what its SystemCallFilter, MemoryDenyWriteExecute and
                RestrictAddressFamilies say. A call that is not allowed kills the process.
    NAME=ERROR  this call fails with that error: io_uring_setup=EPERM; socket6 is a socket for IPv6
    NAME=KILL   this call kills the process

Needs python3-seccomp, and for a unit systemd-analyze, which knows what its groups stand for. Ends
with 77 where they are missing."""
import errno
import os
import re
import subprocess
import sys

try:
    import seccomp
except ImportError:
    sys.exit(77)

# Seccomp filters stack: the kernel takes the strictest action of any. So each further ban on a
# system call is a filter of its own, which allows everything else.


def calls_of(group, known):
    """Returns the system calls in one of systemd's filter groups, including nested groups."""
    calls = set()
    for word in known.get(group, []):
        calls |= calls_of(word, known) if word.startswith("@") else {word}
    return calls


def read_groups():
    try:
        text = subprocess.run(["systemd-analyze", "syscall-filter"], check=True, text=True,
                              capture_output=True, env={**os.environ, "SYSTEMD_COLORS": "0"}).stdout
    except (OSError, subprocess.CalledProcessError):
        sys.exit(77)
    known, group = {}, None
    for line in text.splitlines():
        if line.startswith("@"):
            group = known.setdefault(line.strip(), [])
        elif line.startswith("    ") and "#" not in line and group is not None:
            group.append(line.strip())
    return known


def allow_only(lines):
    """Restricts system calls by lines of systemd's SystemCallFilter. The first line lists the
    allowed calls; a line that begins with ~ removes some."""
    known, allowed = read_groups(), calls_of("@default", read_groups())
    for line in lines:
        words = line.lstrip("~").split()
        calls = set().union(*(calls_of(word, known) if word[0] == "@" else {word}
                              for word in words))
        allowed = allowed - calls if line.startswith("~") else allowed | calls
    filter_ = seccomp.SyscallFilter(seccomp.KILL_PROCESS)
    for name in sorted(allowed):
        try:
            filter_.add_rule(seccomp.ALLOW, name)
        except (RuntimeError, ValueError):
            pass  # the system call is of another architecture, or newer than libseccomp
    filter_.load()


def refuse(name, error, *arguments):
    filter_ = seccomp.SyscallFilter(seccomp.ALLOW)
    action = seccomp.KILL_PROCESS if error == "KILL" else seccomp.ERRNO(getattr(errno, error))
    filter_.add_rule(action, name, *arguments)
    filter_.load()


def enter_unit(path):
    with open(path, encoding="utf-8") as unit:
        text = unit.read()
    if "MemoryDenyWriteExecute=true" in text:
        for name in ("mprotect", "pkey_mprotect"):
            refuse(name, "EPERM", seccomp.Arg(2, seccomp.MASKED_EQ, 4, 4))
        refuse("mmap", "EPERM", seccomp.Arg(2, seccomp.MASKED_EQ, 6, 6))
    if "RestrictAddressFamilies=" in text:
        # Refuse sockets of all address families above AF_INET6, which is 10.
        refuse("socket", "EAFNOSUPPORT", seccomp.Arg(0, seccomp.GT, 10))
    allow_only(re.findall(r"^SystemCallFilter=(.*)$", text, re.M))


def main():
    end = sys.argv.index("--")
    for rule in sys.argv[1:end]:
        name, _, error = rule.partition("=")
        if name == "socket6":
            refuse("socket", error, seccomp.Arg(0, seccomp.EQ, 10))
        elif error:
            refuse(name, error)
        else:
            enter_unit(rule)
    os.execvp(sys.argv[end + 1], sys.argv[end + 1:])


if __name__ == "__main__":
    main()
