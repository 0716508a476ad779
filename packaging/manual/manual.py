#!/usr/bin/python3
"""Generates a manual page from a program's help or from the option reference.

    manual.py PROGRAM PURPOSE     its --help, as NAME.1
    manual.py valkey.conf         the options, as eir.conf.5

The pages therefore always match the programs and need no maintenance."""
import os
import re
import subprocess
import sys
from collections.abc import Iterable, Iterator

ROOT = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
PROGRAMS = ("eir-server", "eir-cli", "eir-benchmark", "eir-check")

# "  -h, --help     text", "  -p   <port>   text", "  --format FORMAT  text"
OPTION = re.compile(r" {1,3}(-[\w-]+(?:, --[\w-]+)?(?: [A-Z]+)?) *(<[^>]+>)? +(.*)")


def project_version() -> str:
    with open(os.path.join(ROOT, "meson.build"), encoding="utf-8") as file:
        return re.findall(r"^ *version: '(.*)',", file.read(), re.M)[0]


def escape(text: str) -> str:
    """Escapes roff's control characters, and hyphens so that they can be searched and copied."""
    text = text.replace("\\", "\\e").replace("-", "\\-")
    return "\\&" + text if text[:1] in (".", "'") else text


def verbatim(lines: Iterable[str]) -> Iterator[str]:
    yield from (".PP", ".nf", *(escape(line) for line in lines), ".fi")


def see_also(name: str) -> Iterator[str]:
    pages = ["%s (%d)" % (page, section) for page, section in
             (("eir.conf", 5), *((program, 1) for program in PROGRAMS)) if page != name]
    yield ".SH SEE ALSO"
    yield from (".BR %s%s" % (escape(page), "," if page != pages[-1] else "") for page in pages)
    yield from (".PP", "The full manual (docs/) is in /usr/share/doc/eir on Debian.")


# --- Programs ---


def print_block(block: list[str]) -> Iterator[str]:
    """Formats one paragraph of the help: options, prose, or preformatted lines."""
    preformatted = []
    heading = block[0] if block[0].endswith(":") else None
    if heading and heading.split()[0] in ("Examples:", "Scenarios"):
        yield ".SH " + heading.split()[0].rstrip(":").upper()
        block = block[1:]
    text = [line for line in block if not line.startswith(" ")]
    if text:
        yield from (".PP", *(escape(line) for line in text))
    for line in (line for line in block if line.startswith(" ")):
        option = OPTION.fullmatch(line)
        if option:
            yield from (".TP", "\\fB%s\\fR %s" % (escape(option[1]), escape(option[2] or "")),
                        escape(option[3]))
        else:
            preformatted.append(line)
    if preformatted:
        yield from verbatim(preformatted)


def read_help(*command: str) -> list[list[str]]:
    done = subprocess.run([*command, "--help"], stdout=subprocess.PIPE, text=True, check=True)
    return [block.splitlines() for block in done.stdout.strip("\n").split("\n\n")]


def program_page(program: str, purpose: str) -> Iterator[str]:
    name = os.path.basename(program)
    blocks = read_help(program)
    first = next(index for index, block in enumerate(blocks) if block[0].startswith("Usage: "))
    usage = [line for line in blocks[first] if not OPTION.fullmatch(line)]
    # Remove only the usage lines from this paragraph of the help text, because options may follow
    # them without an empty line.
    blocks[first] = blocks[first][len(usage):]
    yield '.TH %s 1 "" "Eir %s" "User Commands"' % (escape(name.upper()), project_version())
    yield from (".SH NAME", "%s \\- %s" % (escape(name), escape(purpose)), ".SH SYNOPSIS")
    yield from verbatim(line.removeprefix("Usage: ").removeprefix("       ")
                        for line in usage)
    yield ".SH DESCRIPTION"
    for block in filter(None, blocks[first:]):
        yield from print_block(block)
    if name == "eir-cli":
        yield ".SH LOCAL CLUSTER"
        for block in read_help(program, "--cluster", "local"):
            yield from print_block(block)
    yield from see_also(name)


# --- Options of the configuration file ---


def print_option(lines: list[str]) -> Iterator[str]:
    """Formats one option for the manual page. In `lines`, the option's description comes before the
    line that is just "#", and its syntax comes after."""
    border = lines.index("#")
    yield ".TP"
    for number, line in enumerate(lines[border + 1:]):
        if number > 0:
            yield ".TQ"
        yield "\\fB%s\\fR" % escape(line.removeprefix("# "))
    yield from (escape(line.removeprefix("# ")) for line in lines[:border])


def options_page(path: str) -> Iterator[str]:
    with open(path, encoding="utf-8") as file:
        blocks = [block.splitlines() for block in file.read().strip("\n").split("\n\n")]
    yield '.TH EIR.CONF 5 "" "Eir %s" "File Formats"' % project_version()
    yield from (".SH NAME", "eir.conf, valkey.conf \\- configuration of eir\\-server")
    yield from (".SH DESCRIPTION", "The server reads the file that is its first argument; options",
                "on the command line override it:")
    for block in blocks[2:]:
        title = re.fullmatch(r"#+ (.*?) #+", block[0])
        if title:
            yield ".SH " + escape(title[1])
            block = block[1:]
        if "#" in block:
            yield from print_option(block)
        elif block and block[0].startswith("#     "):
            yield from verbatim(line.removeprefix("# ") for line in block)
        elif block:
            yield from (".PP", *(escape(line.removeprefix("# ")) for line in block))
    yield from see_also("eir.conf")


def main() -> int:
    arguments = sys.argv[1:]
    if len(arguments) == 2:
        page = program_page(*arguments)
    elif len(arguments) == 1:
        page = options_page(arguments[0])
    else:
        print(__doc__, file=sys.stderr)
        return 2
    print("\n".join(page))
    return 0


if __name__ == "__main__":
    sys.exit(main())
