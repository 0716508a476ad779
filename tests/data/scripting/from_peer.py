#!/usr/bin/python3
"""Asks a running Valkey what scripts answer.

    from_peer.py PORT    runs each line of questions.txt as a script and writes answers.txt

answers.txt has each script and, in the line below, the bytes of its reply in RESP2, with \\n, \\r,
\\\\ and \\xHH for what is not plain. The questions are about the libraries and Lua's own functions:
they need no key, no command and no sandbox, so that a bare interpreter can answer them. A line that
starts with # is a heading.
"""
import io
import os
import socket
import sys

HERE = os.path.dirname(os.path.abspath(__file__))


def read_reply(file: io.BufferedIOBase) -> bytes:
    line = file.readline()
    if line[:1] == b"$" and int(line[1:]) >= 0:
        return line + file.read(int(line[1:]) + 2)
    if line[:1] == b"*":
        return line + b"".join(read_reply(file) for _ in range(int(line[1:])))
    return line


def ask(file: io.BufferedIOBase, script: bytes) -> bytes:
    words = [b"EVAL", script, b"0"]
    file.write(b"*%d\r\n" % len(words) + b"".join(b"$%d\r\n%s\r\n" % (len(w), w) for w in words))
    file.flush()
    return read_reply(file)


def escape(data: bytes) -> str:
    names = {ord("\n"): "\\n", ord("\r"): "\\r", ord("\\"): "\\\\"}
    return "".join(names.get(byte) or (chr(byte) if 32 <= byte < 127 else "\\x%02x" % byte)
                   for byte in data)


def main() -> None:
    file = socket.create_connection(("127.0.0.1", int(sys.argv[1]))).makefile("rwb")
    with open(os.path.join(HERE, "questions.txt"), encoding="latin1") as questions, \
            open(os.path.join(HERE, "answers.txt"), "w", encoding="latin1") as answers:
        for question in questions:
            answers.write(question)
            if not question.startswith("#"):
                answers.write(escape(ask(file, question[:-1].encode("latin1"))) + "\n")


main()
