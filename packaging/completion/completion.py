#!/usr/bin/python3
"""Generates shell completion for a program.

    completion.py bash|zsh PROGRAM [valkey.conf]

The words come from the program's help and, for eir-server, from the option reference. Both are
printed from the tables of options, so the completion needs no maintenance."""
import os
import re
import subprocess
import sys
from dataclasses import dataclass, field

# "  -h, --help   text", "  -p   <port>   text", "  --format FORMAT  text"
OPTION = re.compile(r"^ {1,3}(-[\w-]+)(?:, (--[\w-]+))?(?: ([A-Z]+) | +<([^>]+)>)?", re.M)
FILES = re.compile(r"file|dir|path|program|socket", re.I)

# Both completion scripts first find the subcommand, and then choose what to offer by the previous
# word and the current one.
BASH = """\
# Completion of {name} for bash. Generated from its options.
{function}() {{
    local current=${{COMP_WORDS[COMP_CWORD]}} before=${{COMP_WORDS[COMP_CWORD - 1]}}
    local subcommand= offered= i
    for ((i = 1; i < COMP_CWORD - 1; i++)); do
        [[ ${{COMP_WORDS[i]}} == --cluster ]] && subcommand=${{COMP_WORDS[i + 1]}}
    done
    COMPREPLY=()
    case $subcommand:$before:$current in
{cases}
    esac
    COMPREPLY=($(compgen -W "$offered" -- "$current"))
    compopt +o default 2> /dev/null
    return 0
}}
complete -o default -F {function} {name}
"""
ZSH = """\
#compdef {name}
# Completion of {name} for zsh. Generated from its options.
local subcommand= offered= i
for ((i = 2; i < CURRENT - 1; i++)); do
    [[ $words[i] == --cluster ]] && subcommand=$words[i+1]
done
case ${{subcommand}}:${{words[CURRENT-1]}}:${{words[CURRENT]}} in
{cases}
esac
compadd -- ${{=offered}}
"""


@dataclass
class Grammar:
    # Each option with the name of its value, or "" if it takes none.
    options: dict[str, str] = field(default_factory=dict)
    # For each subcommand of --cluster: its options, each with the name of its value or "".
    subcommands: dict[str, dict[str, str]] = field(default_factory=dict)
    # Maps a word of the command line to all the words that may follow it.
    choices: dict[str, list[str]] = field(default_factory=dict)


def output_of(*words: str) -> str:
    return subprocess.run(words, check=True, stdout=subprocess.PIPE, text=True).stdout


def options_in(text: str) -> dict[str, str]:
    return {name: found[3] or found[4] or "" for found in OPTION.finditer(text)
            for name in (found[1], found[2]) if name}


def read_cluster(program: str, grammar: Grammar) -> None:
    text = output_of(program, "--cluster", "help", "--help")
    for name, lines in re.findall(r"^  (\w[\w-]*) .*\n((?: {4,}.*\n)*)", text, re.M):
        grammar.subcommands[name] = dict(re.findall(r"^ +(--[\w-]+)(?: <([^>]+)>)?", lines, re.M))
        grammar.subcommands[name]["--cluster-yes"] = ""
    local = output_of(program, "--cluster", "local", "help")
    grammar.subcommands["local"] = options_in(local)
    grammar.choices["--cluster"] = list(grammar.subcommands)
    grammar.choices["local"] = re.findall(r"^  ([a-z]+) ", local, re.M)


def read_reference(path: str, grammar: Grammar) -> None:
    with open(path, encoding="utf-8") as file:
        for name, value in re.findall(r"(?m)^#\n# ([\w-]+) (.*)", file.read()):
            grammar.options["--" + name] = "file" if FILES.search(name) else "value"
            if value in ("yes", "no"):
                grammar.choices["--" + name] = ["yes", "no"]


def read_grammar(program: str, reference: str | None) -> Grammar:
    text = output_of(program, "--help")
    grammar = Grammar(options_in(text))
    if reference:
        # eir-server --help shows its few flags in the usage lines of its first paragraph, so take
        # them from there.
        usage = text.split("\n\n")[0]
        grammar.options = dict.fromkeys(re.findall(r" (--[\w-]+)", usage), "")
        read_reference(reference, grammar)
    elif grammar.options.get("--cluster"):
        read_cluster(program, grammar)
    return grammar


def cases_of(grammar: Grammar, files: str) -> list[tuple[str, str]]:
    """Returns the branches of the completion script's `case` statement, in order: a pattern for
    "subcommand:previous word:current word", and the shell code to run."""
    def offer(words: list[str]) -> str:
        return "offered='%s'" % " ".join(words)

    def values(subcommand: str, options: dict[str, str]) -> list[tuple[str, str]]:
        paths = [name for name, value in options.items() if FILES.search(value)]
        others = [name for name, value in options.items() if value and name not in paths]
        return [(" | ".join("%s:%s:*" % (subcommand, name) for name in names), action)
                for names, action in ((paths, files), (others, offer([]))) if names]

    cases = [("local:local:*" if word == "local" else "*:%s:*" % word, offer(words))
             for word, words in grammar.choices.items()]
    for name, options in grammar.subcommands.items():
        cases += values(name, options)
    cases += values("*", grammar.options)
    for name, options in grammar.subcommands.items():
        # The subcommand `local` parses all its arguments itself, so the general options are not
        # offered after it.
        general = grammar.options if name != "local" else {}
        cases.append((name + ":*:-*", offer([*options, *general])))
    return [*cases, ("*:*:-*", offer(list(grammar.options))), ("*", files)]


def main(shell: str, program: str, reference: str | None = None) -> None:
    template, files = {"bash": (BASH, "return 0"), "zsh": (ZSH, "_files; return")}[shell]
    name = os.path.basename(program)
    cases = cases_of(read_grammar(os.path.abspath(program), reference), files)
    print(template.format(name=name, function="_" + name.replace("-", "_"),
                          cases="\n".join("        %s) %s ;;" % case for case in cases)), end="")


if __name__ == "__main__":
    if len(sys.argv) not in (3, 4):
        sys.exit(__doc__)
    main(*sys.argv[1:])
