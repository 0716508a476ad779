"""Makes documents for text search from the paragraphs of Debian packages.

The packages are fetched into a cache, and nothing of them is kept in the tree. Their text is
reduced to lower-case ASCII words between spaces, so that all engines find the same words."""
import fnmatch
import gzip
import io
import itertools
import os
import pathlib
import random
import re
import subprocess
import sys
import tarfile
import tempfile
from collections.abc import Iterator
from typing import NamedTuple

CACHE = pathlib.Path(os.environ.get("XDG_CACHE_HOME") or pathlib.Path.home() / ".cache",
                     "eir-figures")
WORDS_MIN = 4  # shorter paragraphs are mostly headings and markup
PRICES = 10_000
TAGS = ["t%d" % rank for rank in range(200)]
TAG_WEIGHTS = list(itertools.accumulate(1 / rank for rank in range(1, len(TAGS) + 1)))


class Corpus(NamedTuple):
    credit: str
    # For each package, the names of its files with text. Both are patterns, since the names of some
    # packages contain a version.
    files: dict[str, str]


CORPORA = {
    "manuals": Corpus("the documentation of Linux, Python and Perl, by their authors", {
        r"linux-doc-[0-9.]+": "*.rst.txt", r"python3\.[0-9]+-doc": "*.rst.txt",
        "perl-doc": "*.pod"}),
    "dictionary": Corpus("the GNU Collaborative International Dictionary of English",
                         {"dict-gcide": "*.dict.dz"}),
}


class Document(NamedTuple):
    text: str
    tag: str
    tags: str  # one to three, between commas
    price: int


def _texts(package: str, files: str) -> Iterator[bytes]:
    found = subprocess.check_output(["apt-cache", "search", "--names-only", "^%s$" % package],
                                    text=True)
    if not found:
        raise OSError("apt knows no package %s: run apt-get update" % package)
    # Of several versions of Linux, the first is that of the Debian release.
    name = min(line.split()[0] for line in found.splitlines())
    with tempfile.TemporaryDirectory() as folder:
        subprocess.run(["apt-get", "-q", "download", name], cwd=folder, stdout=sys.stderr,
                       check=True)
        content = subprocess.check_output(["dpkg-deb", "--fsys-tarfile",
                                           *pathlib.Path(folder).glob("*.deb")])
    with tarfile.open(fileobj=io.BytesIO(content)) as archive:
        for member in archive:
            if (member.isfile() and fnmatch.fnmatch(member.name, files)
                    and (file := archive.extractfile(member))):
                yield gzip.decompress(file.read()) if files.endswith(".dz") else file.read()


def _paragraphs(text: bytes) -> Iterator[str]:
    for paragraph in re.split(rb"\n\s*\n", text.lower()):
        # Lucene would cut a word of more than 255 letters in two.
        words = re.findall(rb"[a-z0-9]{1,64}", paragraph)
        if len(words) >= WORDS_MIN:
            yield b" ".join(words).decode()


def paragraphs(corpus: str) -> list[str]:
    """Returns the paragraphs of one of CORPORA, or else those of the file with that name."""
    if corpus not in CORPORA:
        return list(_paragraphs(pathlib.Path(corpus).read_bytes()))
    kept = CACHE / (corpus + ".txt")
    if not kept.exists():
        lines = [line for package, files in CORPORA[corpus].files.items()
                 for text in _texts(package, files) for line in _paragraphs(text)]
        CACHE.mkdir(parents=True, exist_ok=True)
        kept.with_suffix(".new").write_text("\n".join(lines))
        kept.with_suffix(".new").rename(kept)
    return kept.read_text().splitlines()


def draw_tags(chance: random.Random, count: int) -> list[str]:
    """Draws tags by Zipf's law: the first is in 17 % of the draws, and the last in 0.085 %."""
    return chance.choices(TAGS, cum_weights=TAG_WEIGHTS, k=count)


def documents(texts: list[str], count: int) -> list[Document]:
    """Repeats the texts as often as they fit, and takes the rest evenly from all over them. Their
    order stays, since neighbours share words, which an index can exploit."""
    copies, rest = divmod(count, len(texts))
    chosen = texts * copies + [texts[index * len(texts) // rest] for index in range(rest)]
    chance = random.Random(1)
    return [Document(text, tag, ",".join(sorted(set(draw_tags(chance, 3)))),
                     chance.randrange(PRICES))
            for text, tag in zip(chosen, draw_tags(chance, count), strict=True)]
