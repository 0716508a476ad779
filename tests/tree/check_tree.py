#!/usr/bin/python3
"""Holds the tree to its own rules: layers, circles, sizes, doors, globals, purposes, its pages.

    tests/tree/check_tree.py [ROOT]

Prints one line a breach, `file:line: what is wrong`, and fails if there is any. It reads text, not
C: comments and strings are blanked out first, and the tree's own layout (a function's braces stand
in column one) does the rest. A rule that must be broken somewhere gets its exception here, by
name and with its reason, never a looser rule.
"""
import glob
import io
import os
import re
import sys
import tokenize
from typing import Iterator

# --- The rules ---

LAYERS: dict[str, list[str]] = {
    "base": [],
    "os": ["base"],
    "resp": ["base"],
    "index_format": ["base"],
    "types": ["base"],
    "cluster": ["index_format", "base"],
    "config": ["base"],
    "repl": ["resp", "base"],
    "keyspace": ["types", "base"],
    "search": ["keyspace", "types", "index_format", "base"],
    "persist": ["keyspace", "types", "index_format", "resp", "base"],
    "engine": ["keyspace", "types", "resp", "base"],
    "script": ["engine", "persist", "keyspace", "types", "resp", "base"],
    "commands": ["engine", "persist", "keyspace", "types", "resp", "base"],
    "node": ["commands", "script", "engine", "persist", "search", "keyspace", "repl", "cluster",
             "config", "types", "index_format", "resp", "base"],
    "admin": ["node", "commands", "script", "engine", "persist", "search", "keyspace", "repl",
              "cluster", "config", "types", "index_format", "resp", "base"],
    "server": ["admin", "node", "config", "os", "base"],
    "main": ["server", "admin", "node", "config", "os", "base"],
    "tools": ["resp", "os", "base"],
    "tools/backup": ["persist", "keyspace", "types", "index_format", "resp", "os", "base"],
    "tools/check": ["persist", "search", "cluster", "keyspace", "types", "index_format", "resp",
                    "os", "base"],
    "tools/cluster": ["persist", "index_format", "resp", "os", "base"],
    "tools/reference": ["config", "base"],
}

# The sub-directories of a directory, from the bottom up: a file may use its own and those before
# it. "" is the directory itself. Names in one tuple are one layer, and may use each other.
SUBLAYERS: dict[str, list] = {
    "node": ["core", "snapshot", "backup", "aof", "auth", "repl", "publish", "bus", "migrate",
             "restore", "clients", "relay", "sentinel", "share", "standby", "proxy", "search", ""],
    "cluster": ["codec", "consensus", "planner", "state", "liveness", "gossip", "election",
                "group", "placement", ""],
    "admin": ["", "status"],
    "server": ["io", ""],
    "persist": ["", "aof"],
    "tools": ["common", "client", "backup", "cluster", "local", "cli", "benchmark", "check", ""],
    "types": [("", "json")],
    "search": [("", "query", "index", "vector", "aggregate")],  # grouped by subject
    "engine": [("", "acl", "builtin", "pubsub", "wait")],  # grouped by subject
}

# Sub-directories that may use only these of the ones below them. Each is a program of its own, so
# eir-cli, eir-benchmark and eir-check share nothing but tools/common.
USES_ONLY = {"tools/benchmark": ["common"], "tools/check": ["common"], "tools/": ["common"]}

# The struct that holds all parts of a directory. Its header names every part, which is no use of
# one; to name a part's field is a use of the header that defines the part.
WHOLES = {"node": "src/node/core/state.h", "cluster": "src/cluster/state/internal.h",
          "peer": "src/cluster/state/peer.h"}

# Headers that show a folder's inside to a few others, where internal.h would show it to nobody.
INSIDES = {
    "node/core/state.h": ["node", "admin"],  # the shell speaks to a node in bytes, by node.h
}

# In lines of code. Comments and empty lines are free, so that nobody deletes one to meet a limit.
FUNCTION_LINES = 70
SOURCE_LINES = 910
HEADER_LINES = 270
COLUMNS = 100

# Calls, and the only places where they may stand: a file, or a folder with its slash.
MEMORY_DOOR = ["src/base/memory.c"]
CLOCK_DOOR = ["src/os/clock.c"]
SYSTEM_DOOR = ["src/os/"]
PRINTERS = ["src/base/log.c", "src/base/ensure.c", "src/base/memory.c", "src/os/", "src/tools/",
            "src/main.c"]
CALLS: dict[str, list[str]] = {
    "malloc calloc realloc free reallocarray aligned_alloc posix_memalign strdup strndup asprintf "
    "vasprintf alloca": MEMORY_DOOR,
    "time gettimeofday clock_gettime clock ftime localtime localtime_r gmtime gmtime_r mktime "
    "strftime": CLOCK_DOOR,
    "rand srand rand_r random srandom drand48 lrand48 getrandom getentropy arc4random": CLOCK_DOOR,
    "sleep usleep nanosleep poll ppoll select pselect epoll_wait": SYSTEM_DOOR,
    "strcpy stpcpy strcat strncpy strncat sprintf vsprintf gets strtok atol atoll setjmp longjmp":
        [],
    "open openat creat read pread readv write pwrite writev close fsync fdatasync ftruncate "
    "rename renameat unlink unlinkat mkdir rmdir opendir readdir closedir stat fstat lstat flock "
    "fcntl ioctl socket socketpair bind listen accept accept4 connect send sendto sendmsg recv "
    "recvfrom recvmsg shutdown setsockopt getsockopt getsockname getpeername getaddrinfo "
    "getnameinfo fork vfork execv execve execvp posix_spawn waitpid wait4 kill raise pipe pipe2 "
    "dup dup2 mmap munmap mprotect madvise signal sigaction sigprocmask setsid daemon getpid "
    "getppid isatty tcgetattr tcsetattr sysconf syscall prctl getrlimit setrlimit getrusage "
    "chdir getcwd umask nice pthread_create fopen freopen fdopen popen system tmpfile":
        SYSTEM_DOOR,
    "printf vprintf puts putchar fputs fprintf vfprintf perror fwrite": PRINTERS,
    # One module decides whether a write is safe.
    "primary_count_acked primary_count_durable primary_ask_acks replica_set_durable "
    "engine_commit_writes engine_committed_write engine_track_uncommitted session_fail_uncommitted":
        ["src/node/core/commit.c", "src/repl/", "src/engine/wait/"],
}
CALL_EXCEPTIONS = {
    # The process ends here in any case, and nothing below may be needed for it.
    ("src/base/ensure.c", "write"), ("src/base/memory.c", "write"),
    # A stack is memory with a guard page below it, which no allocator hands out.
    *(("src/base/fiber.c", call) for call in ("sysconf", "mmap", "mprotect", "munmap")),
}

# Headers of libraries and of the system, and who may include them.
INCLUDES = [
    (r"jemalloc/|malloc\.h", MEMORY_DOOR),
    (r"openssl/", ["src/os/tls_library.h"]),
    (r"lzf\.h|lz4|zstd", ["src/base/compress.c"]),
    (r"libstemmer", ["src/search/words.c"]),
    (r"utf8proc", ["src/search/characters.c"]),
    (r"lua|lauxlib|lualib", ["src/script/"]),
    (r"archive", ["src/tools/backup/archive.c"]),
    (r"zlib\.h", ["src/tools/backup/gzip.c"]),
    (r"histedit|editline|readline", ["src/tools/cli/prompt.c"]),
    (r"sys/uio\.h|arpa/inet\.h", ["src/"]),  # struct iovec; inet_pton, which only reads text
    (r"signal\.h", SYSTEM_DOOR + ["src/server/"]),  # the numbers; the calls have their own rule
    (r"unistd|fcntl|sys/|netinet/|arpa/|netdb|poll\.h|signal\.h|dirent|termios|sched\.h|"
     r"liburing|linux/", SYSTEM_DOOR + ["src/base/ensure.c", "src/base/fiber.c",
                   "src/base/crc32c.c"]),
    (r"pthread|threads\.h", SYSTEM_DOOR + MEMORY_DOOR),
    (r"time\.h", CLOCK_DOOR + SYSTEM_DOOR),
]

# Mutable state of a file, and why it may be.
GLOBALS = {
    "src/base/memory.c": "memory counters",
    "src/base/slabs.c": "the pages of small objects",
    "src/types/bloom.c": "the counts of keys",
    "src/types/json/document.c": "memory counters",
    "src/base/log.c": "the log sink",
    "src/base/ensure.c": "the hook that dumps a trace before the abort, and what it is about",
    "src/os/tls.c": "the kind of BIO that OpenSSL knows us by, made once",
    "src/os/tls_library.c": "OpenSSL's functions, found once",
    "src/os/tls_library_static.c": "the same table, filled by the linker",
    "src/os/yield.c": "what a thread has learned about its core",
    "src/os/pipe_file.c": "the pipes that the process has read",
    "src/os/crash.c": "a signal handler is given nothing",
    "src/os/terminal.c": "a signal handler is given nothing",
}

# --- Reading ---


class Problem:
    def __init__(self, path, line, text):
        self.path, self.line, self.text = path, line, text

    def __str__(self):
        return "%s:%d: %s" % (self.path, self.line, self.text)


_TOKEN = re.compile(r'/\*.*?\*/|//[^\n]*|"(?:\\.|[^"\\\n])*"|\'(?:\\.|[^\'\\\n])*\'', re.S)


def blank(text):
    """The same text with comments, strings and characters as spaces: lines and columns stay."""
    def replace(match):
        found = match.group(0)
        if found[0] in "\"'":
            return found[0] + " " * (len(found) - 2) + found[0]
        return re.sub(r"[^\n]", " ", found)
    return _TOKEN.sub(replace, text)


class File:
    """A source file, its text as it is and without comments and strings."""

    def __init__(self, root, path):
        self.path = path
        with open(os.path.join(root, path), encoding="utf-8", errors="replace") as file:
            self.text = file.read()
        self.lines = self.text.split("\n")
        if self.lines and self.lines[-1] == "":
            self.lines.pop()
        self.is_c = path.endswith((".c", ".h", ".def"))
        self.code = blank(self.text) if self.is_c else self.text

    @property
    def folder(self):
        """The folder under src, or "main" for src/main.c."""
        parts = self.path.split("/")
        return parts[1] if len(parts) > 2 else os.path.splitext(parts[1])[0]

    @property
    def subdirectory(self) -> str:
        """The sub-directory of its folder, or ""."""
        parts = self.path.split("/")
        return parts[2] if len(parts) > 3 else ""

    def line_at(self, offset):
        return self.text.count("\n", 0, offset) + 1

    def includes(self):
        """(line, text, is_system) of every #include."""
        for number, line in enumerate(self.lines, 1):
            match = re.match(r'\s*#\s*include\s*([<"])([^>"]+)[>"]', line)
            if match:
                yield number, match.group(2), match.group(1) == "<"


class Tree:
    def __init__(self, root):
        self.root = root
        self.files = [File(root, path) for path in self._walk()]
        self.sources = [file for file in self.files if file.path.startswith("src/") and file.is_c]
        self.by_path = {file.path: file for file in self.files}

    def _walk(self):
        for top in ("src", "tests", "tools"):
            for folder, folders, names in os.walk(os.path.join(self.root, top)):
                folders[:] = sorted(f for f in folders if f not in ("__pycache__", "corpus",
                                                                    "fixtures", "node_modules"))
                for name in sorted(names):
                    path = os.path.relpath(os.path.join(folder, name), self.root)
                    if name.endswith((".c", ".h", ".def", ".py")):
                        yield path


def may(path, doors):
    return any(path == door or door.endswith("/") and path.startswith(door) for door in doors)


# --- Layers and circles ---


def check_layers(tree):
    for file in tree.sources:
        # A program in tools/ may have a line of its own: for its directory, or its one file.
        program = file.subdirectory or os.path.splitext(os.path.basename(file.path))[0]
        allowed = LAYERS.get(file.folder + "/" + program, LAYERS.get(file.folder))
        if allowed is None:
            yield Problem(file.path, 1, "the folder '%s' is not on the map" % file.folder)
            continue
        for line, name, is_system in file.includes():
            if is_system:
                continue
            target = name.split("/")[0] if "/" in name else None
            if target is None or "src/" + name not in tree.by_path:
                yield Problem(file.path, line, 'include "%s" from src: no such file' % name)
            elif target != file.folder and target not in allowed:
                yield Problem(file.path, line, "%s may not include %s" % (file.folder, target))
            elif target != file.folder and name.endswith("/internal.h"):
                yield Problem(file.path, line, '"%s" is for its own folder alone' % name)
            elif file.folder not in INSIDES.get(name, [file.folder]):
                yield Problem(file.path, line, '"%s" is for %s alone'
                              % (name, " and ".join(INSIDES[name])))


_DEFINITION = re.compile(r"^(?!static\b|typedef\b|extern\b|struct \w+ \{|enum |union |#|\}|\s)"
                         r"[\w\s\*]*?\b(\w+)\s*(?:\([^;{}]*\)\s*\{|(?:\[[^\]]*\])*\s*=)", re.M)


def header_includes(tree, folder):
    """Which header of a folder includes which, and where."""
    headers = {file.path: file for file in tree.sources
               if file.folder == folder and file.path.endswith(".h")}
    edges = {path: {} for path in headers}
    for path, file in headers.items():
        for line, name, is_system in file.includes():
            if not is_system and "src/" + name in headers:
                edges[path]["src/" + name] = "line %d" % line
    return edges


def uses(tree, folder):
    """Which source of a folder uses a name that another one defines, and where."""
    files = [file for file in tree.sources if file.folder == folder and file.path.endswith(".c")]
    owners = {match.group(1): file.path for file in files
              for match in _DEFINITION.finditer(file.code)}
    edges = {file.path: {} for file in files}
    for file in files:
        own = {name for _, _, name in functions(file)}
        for match in re.finditer(r"\b[a-z]\w+\b", file.code):
            owner = owners.get(match.group(0), file.path)
            if match.group(0) in own:
                continue
            before = file.code[:match.start()].rstrip(" ")
            if owner != file.path and not before.endswith((".", "->", "struct", "enum")):
                edges[file.path].setdefault(owner, "line %d: %s" % (
                    file.line_at(match.start()), match.group(0)))
    return edges


def includes_within(tree: Tree, folder: str) -> Iterator[tuple[str, str, str]]:
    """(file, header, where) for every include within a folder."""
    for file in tree.sources:
        if file.folder != folder or file.path in WHOLES.values():
            continue
        for line, name, is_system in file.includes():
            if not is_system and name.startswith(folder + "/") and "src/" + name in tree.by_path:
                yield file.path, "src/" + name, "line %d: #include" % line


def fields_within(tree: Tree, folder: str) -> Iterator[tuple[str, str, str]]:
    """(file, header, where) for every `node->part`, `cluster->part` or `peer->part`."""
    files = [file for file in tree.sources if file.folder == folder]
    homes = {name: file.path for file in files
             for name in re.findall(r"^struct (\w+) \{", file.code, re.M)}
    for name, path in WHOLES.items():
        if path not in tree.by_path or tree.by_path[path].folder != folder:
            continue
        whole = re.search(r"^struct %s \{(.*?)^\}" % name, tree.by_path[path].code, re.M | re.S)
        members = re.findall(r"struct (\w+) \**(\w+)", whole.group(1)) if whole else []
        parts = {field: homes[kind] for kind, field in members if kind in homes}
        for file in files:
            variables = {name, *re.findall(r"struct %s \*(\w+)" % name, file.code)}
            for match in re.finditer(r"\b(?:%s)\)?->(\w+)" % "|".join(variables), file.code):
                if match.group(1) in parts:
                    yield file.path, parts[match.group(1)], "line %d: %s" % (
                        file.line_at(match.start()), match.group(0))


def check_sublayers(tree: Tree) -> Iterator[Problem]:
    for file in tree.sources:
        if file.subdirectory and file.folder not in SUBLAYERS:
            yield Problem(file.path, 1, "%s has no sub-directories on the map" % file.folder)
    for folder, layers in SUBLAYERS.items():
        heights = {name: height for height, layer in enumerate(layers)
                   for name in (layer if isinstance(layer, tuple) else (layer,))}
        strangers = [file for file in tree.sources
                     if file.folder == folder and file.subdirectory not in heights]
        for file in strangers:
            yield Problem(file.path, 1, "%s/%s is not on the map" % (folder, file.subdirectory))
        if strangers:
            continue
        calls = [(path, other, where) for path, others in uses(tree, folder).items()
                 for other, where in others.items()]
        told = set()
        for path, other, where in (*calls, *fields_within(tree, folder),
                                   *includes_within(tree, folder)):
            user, used = tree.by_path[path].subdirectory, tree.by_path[other].subdirectory
            pair = path, os.path.splitext(other)[0]
            is_above = heights[used] > heights[user]
            is_apart = used != user and used not in USES_ONLY.get(folder + "/" + user, [used])
            if (is_above or is_apart) and pair not in told:
                told.add(pair)
                line, _, what = where.removeprefix("line ").partition(": ")
                yield Problem(path, int(line), "%s is %s %s/%s (%s)" % (
                    other.removeprefix("src/"), "above" if is_above else "not for", folder, user,
                    what))


def reachable(edges, start):
    seen, waiting = set(), [start]
    while waiting:
        for other in edges[waiting.pop()]:
            if other not in seen:
                seen.add(other)
                waiting.append(other)
    return seen


def shortest_circle(edges, start):
    queue, came_from = [start], {start: None}
    while queue:
        at = queue.pop(0)
        for other in sorted(edges[at]):
            if other == start:
                circle = []
                while at is not None:
                    circle.insert(0, at)
                    at = came_from[at]
                return circle
            if other not in came_from:
                came_from[other] = at
                queue.append(other)
    return None


def circles(edges):
    """For each knot of files that all need each other: its shortest circle, and the whole knot."""
    reach = {path: reachable(edges, path) for path in edges}
    done = set()
    for start in sorted(edges):
        if start in done or start not in reach[start]:
            continue
        knot = [path for path in sorted(edges) if path in reach[start] and start in reach[path]]
        done.update(knot)
        yield min((shortest_circle(edges, path) for path in knot), key=len), knot


def check_circles(tree):
    for folder in sorted({file.folder for file in tree.sources}):
        for edges, verb in ((header_includes(tree, folder), "includes"),
                            (uses(tree, folder), "uses")):
            for circle, knot in circles(edges):
                steps = ["%s %s %s (%s)" % (os.path.basename(path), verb, os.path.basename(after),
                                            edges[path][after])
                         for path, after in zip(circle, circle[1:] + circle[:1])]
                others = [os.path.basename(path) for path in knot if path not in circle]
                more = "; in one knot with %s" % ", ".join(others) if others else ""
                yield Problem(circle[0], 1, "circle: " + ", ".join(steps) + more)


# --- Sizes ---


def functions(file):
    """(first line, last line, name) of every function: its braces stand in column one."""
    lines = file.code.split("\n")
    start = None
    for number, line in enumerate(lines, 1):
        if line == "{":
            start = number - 1
            while start > 1 and lines[start - 2].strip() and \
                    not re.match(r"[}#]|.*;\s*$", lines[start - 2]):
                start -= 1
        elif line.startswith("}") and start is not None:
            header = " ".join(lines[start - 1:number])
            name = re.search(r"(\w+)\s*\(", header)
            yield start, number, name.group(1) if name else "?"
            start = None


def lines_of_code(file: File) -> list[int]:
    """The numbers of the lines that hold more than a comment or a docstring."""
    if file.is_c:
        return [number for number, line in enumerate(file.code.split("\n"), 1) if line.strip()]
    numbers: set[int] = set()
    statement: list[tokenize.TokenInfo] = []
    for token in tokenize.generate_tokens(io.StringIO(file.text).readline):
        if token.type == tokenize.NEWLINE:
            if [part.type for part in statement] != [tokenize.STRING]:  # that is a docstring
                numbers.update(*(range(part.start[0], part.end[0] + 1) for part in statement))
            statement = []
        elif token.type != tokenize.COMMENT and token.string.strip():
            statement.append(token)
    return sorted(numbers)


def check_sizes(tree):
    for file in tree.files:
        limit = HEADER_LINES if file.path.endswith(".h") else SOURCE_LINES
        # Parsing Python takes time, which a short file does not need.
        code = lines_of_code(file) if file.is_c or len(file.lines) > limit else []
        if len(code) > limit:
            yield Problem(file.path, code[limit], "%d lines of code, the limit is %d"
                          % (len(code), limit))
        for number, line in enumerate(file.lines, 1):
            if len(line) > COLUMNS:
                yield Problem(file.path, number, "%d columns, the limit is %d"
                              % (len(line), COLUMNS))
            if "\t" in line and file.is_c:
                yield Problem(file.path, number, "a tab")
        if file.is_c:
            for first, last, name in functions(file):
                count = sum(first <= number <= last for number in code)
                if count > FUNCTION_LINES:
                    yield Problem(file.path, first, "%s has %d lines of code, the limit is %d"
                                  % (name, count, FUNCTION_LINES))


# --- Doors ---


def check_doors(tree):
    doors = {name: places for names, places in CALLS.items() for name in names.split()}
    call = re.compile(r"(?<![\w.>])(\w+)\s*\(")
    for file in tree.sources:
        own = {name for _, _, name in functions(file)}
        for match in call.finditer(file.code):
            name = match.group(1)
            if name not in doors or name in own or may(file.path, doors[name]):
                continue
            if (file.path, name) in CALL_EXCEPTIONS:
                continue
            where = ", ".join(doors[name]) or "nowhere"
            yield Problem(file.path, file.line_at(match.start()),
                          "%s() is allowed in: %s" % (name, where))
        for line, name, is_system in file.includes():
            if not is_system:
                continue
            rule = next((places for pattern, places in INCLUDES if re.match(pattern, name)), None)
            if rule is not None and not may(file.path, rule):
                yield Problem(file.path, line, "<%s> is allowed in: %s" % (name, ", ".join(rule)))


# --- Mutable globals ---


def is_constant(declaration):
    """Does the object itself never change? The last `*` decides: what stands behind it is its."""
    before_value = declaration.split("=")[0]
    behind = before_value.rsplit("*", 1)[-1]
    pointer = re.search(r"\(\s*\*\s*(const)?", before_value)  # a function pointer
    if pointer:
        return pointer.group(1) is not None
    return re.search(r"\bconst\b", behind) is not None


def depth_zero(code):
    """The code with everything inside braces blanked."""
    out, depth = [], 0
    for char in code:
        if char == "}":
            depth -= 1
        out.append(char if depth == 0 or char == "\n" else " ")
        if char == "{":
            depth += 1
    return "".join(out)


_STATIC = re.compile(r"\b(?:static|_Thread_local|__thread)\s+([^;={}]*?)\s*(?=[;={])")
_FILE_SCOPE = re.compile(r"^(?!static\b|typedef\b|extern\b|return\b|#)"
                         r"((?:const\s+)?(?:struct\s+|enum\s+|unsigned\s+)?\w+[\s\*]+"
                         r"(?:const\s+)?\w+(?:\[[^\]]*\])*)\s*(?:=|;)", re.M)


def check_globals(tree):
    for file in tree.sources:
        if file.path in GLOBALS:
            continue
        code = re.sub(r"^\s*#.*(?:\\\n.*)*", lambda m: re.sub(r"[^\n]", " ", m.group(0)),
                      file.code, flags=re.M)
        for match in _STATIC.finditer(code):
            declaration = match.group(1)
            is_function = re.match(r"[^(]*\w\s*\((?!\s*\*)", declaration)
            if is_function or declaration.startswith("inline") or is_constant(declaration):
                continue
            yield Problem(file.path, file.line_at(match.start()),
                          "mutable state: %s" % " ".join(declaration.split()))
        for match in _FILE_SCOPE.finditer(depth_zero(code)):
            declaration = match.group(1)
            words = declaration.split()
            is_forward = words[0] in ("struct", "enum", "union") and len(words) == 2
            if is_forward or is_constant(declaration):
                continue
            yield Problem(file.path, file.line_at(match.start()),
                          "mutable state: %s" % " ".join(words))


# --- One name, one struct ---

OLD_FILES = "tests/tree/old_files.txt"
# These second definitions keep their names because old files use them, and those get no rename.
NAMES_IN_OLD_FILES = {
    ("channel", "src/os/channel.h"),
    ("cluster_options", "src/tools/client/cluster_options.h"),
    ("cursor", "src/cluster/codec/cursor.h"),
    ("link", "src/node/core/links.h"),
    ("load", "src/node/load.h"),
    ("member", "src/tools/client/members.h"),
    ("snapshot_job", "src/node/snapshot/job.h"),
    ("source", "src/node/repl/source_record.h"),
    ("transfer", "src/cluster/state/transfer_state.h"),
}


def check_struct_names(tree: Tree) -> Iterator[Problem]:
    """A search for a struct's name finds one definition, so a newer file may not add a second."""
    old: set[str] = set()
    if os.path.exists(os.path.join(tree.root, OLD_FILES)):
        old = set(File(tree.root, OLD_FILES).lines)
    first: dict[str, str] = {}
    for file in sorted(tree.sources, key=lambda file: file.path not in old):
        for match in re.finditer(r"\bstruct\s+(\w+)\s*\{", file.code):
            name = match.group(1)
            if (name, file.path) in NAMES_IN_OLD_FILES:
                continue
            if first.setdefault(name, file.path) != file.path and file.path not in old:
                yield Problem(file.path, file.line_at(match.start()),
                              "struct %s is also defined in %s" % (name, first[name]))


# --- Purposes, and the pages about the source ---


def check_purposes(tree):
    for file in tree.files:
        if file.is_c:
            if not re.match(r"/\* ?\S", file.text):
                yield Problem(file.path, 1, "does not open with a comment that says what it holds")
        elif not re.match(r'(#![^\n]*\n)?"""\S', file.text):
            yield Problem(file.path, 1, "does not open with a docstring that says what it holds")


def check_names(tree: Tree, page: str) -> Iterator[Problem]:
    """Files and names of the source that a page mentions."""
    path = os.path.join(tree.root, page)
    if not os.path.exists(path):
        return
    with open(path, encoding="utf-8") as file:
        text = file.read()
    code = "\n".join(source.code for source in tree.sources)
    words = set(re.findall(r"\b\w+\b", code))
    known = {file.path for file in tree.files}
    for number, line in enumerate(text.split("\n"), 1):
        for name in re.findall(r"`([^`\s]+)`", line):
            is_path = re.fullmatch(r"[\w./-]+\.(?:c|h|def|py|md)|[\w-]+(?:/[\w.-]+)*/", name)
            if is_path:
                places = [name, "src/" + name]
                exists = any(os.path.exists(os.path.join(tree.root, place)) for place in places) \
                    or any(other.endswith("/" + name) for other in known)
                if not exists:
                    yield Problem(page, number, "no file is called %s" % name)
            elif re.fullmatch(r"[A-Za-z]\w*_\w+(?:\(\))?|[a-z]\w+\(\)", name):
                if name.rstrip("()") not in words:
                    yield Problem(page, number, "no name in src is %s" % name)


def check_tour(tree: Tree) -> Iterator[Problem]:
    """Every name exists in the tour, the walks beside the code, the recipes and the style."""
    walks = sorted(glob.glob("src/**/README.md", root_dir=tree.root, recursive=True))
    for page in (*walks, "docs/internals/recipes.md", "docs/internals/style.md"):
        yield from check_names(tree, page)


DESIGN = "docs/internals/design.md"
# Wherever the line of the comment breaks.
_CITED = re.compile(r"design\.md,?[\s*]+(\d+)")


def check_design(tree: Tree) -> Iterator[Problem]:
    """Every section that a comment cites is there, and so is every name in the design's pages."""
    path = os.path.join(tree.root, DESIGN)
    text = ""
    if os.path.exists(path):
        with open(path, encoding="utf-8") as file:
            text = file.read()
    sections = set(re.findall(r"^## (\d+)\. ", text, re.M))
    yield from check_names(tree, DESIGN)
    for page in sorted(set(re.findall(r"^See \[.*\]\(([\w-]+\.md)", text, re.M))):
        yield from check_names(tree, os.path.join(os.path.dirname(DESIGN), page))
    for source in tree.files:
        for match in _CITED.finditer(source.text):
            if match.group(1) not in sections:
                yield Problem(source.path, source.line_at(match.start()),
                              "%s has no section %s" % (DESIGN, match.group(1)))


# --- The rules of a failover ---

FAILOVER_DIRECTORIES = ["src/cluster/election/", "src/cluster/group/", "src/cluster/liveness/",
                        "src/node/bus/"]
ELIGIBILITY = "src/cluster/state/eligibility.h"
RECOVERY_RULES = "src/cluster/election/recovery_rules.h"
# A fault is first a question to the existing rules. Lower a limit when a rule goes; raise none.
TIMES_MAX = 104
OBSTACLES_MAX = 15
RECOVERY_INPUTS_MAX = 32


def body_of(tree: Tree, path: str, declaration: str) -> str:
    """The code between the braces of a struct or enum, or "" in a tree without that file."""
    if path not in tree.by_path:
        return ""
    code = tree.by_path[path].code
    start = code.index(declaration + " {")
    return code[code.index("{", start) + 1:code.index("}", start)]


def failover_counts(tree: Tree) -> list[tuple[str, str, int, int]]:
    """(where, what, count, limit) for each thing that makes a failover hard to predict."""
    times = sum(len(re.findall(r"^#define +\w+_MS\b", file.code, re.M))
                for file in tree.sources if may(file.path, FAILOVER_DIRECTORIES))
    obstacles = set(re.findall(r"\w+", body_of(tree, ELIGIBILITY, "enum obstacle")))
    obstacles -= {"OBSTACLE_NONE", "OBSTACLE_COUNT"}
    inputs = sum(len(re.findall("[,;]", body_of(tree, RECOVERY_RULES, name)))
                 for name in ("struct copy", "struct recovery_case"))
    return [(FAILOVER_DIRECTORIES[0], "_MS constants in " + ", ".join(FAILOVER_DIRECTORIES), times,
             TIMES_MAX),
            (ELIGIBILITY, "reasons why a replica does not stand", len(obstacles), OBSTACLES_MAX),
            (RECOVERY_RULES, "inputs of recovery_decide", inputs, RECOVERY_INPUTS_MAX)]


def check_failover_rules(tree: Tree) -> Iterator[Problem]:
    for path, what, count, limit in failover_counts(tree):
        if count > limit:
            yield Problem(path, 1, "%d %s, the limit is %d" % (count, what, limit))


# --- What the simulators let pass ---

EXEMPTIONS = "tests/sim/exemptions.def"
# A failing seed is first a fault of the product. Lower this limit when a row goes; never raise it.
EXEMPTIONS_MAX = 100


def exemption_count(tree: Tree) -> int:
    table = tree.by_path.get(EXEMPTIONS)
    return len(re.findall(r"\b(?:CITED|REASONED)\s*\(", table.code)) if table else 0


def check_exemptions(tree: Tree) -> Iterator[Problem]:
    count = exemption_count(tree)
    if count > EXEMPTIONS_MAX:
        yield Problem(EXEMPTIONS, 1, "%d exemptions, the limit is %d" % (count, EXEMPTIONS_MAX))


CHECKS = [check_layers, check_sublayers, check_circles, check_sizes, check_doors, check_globals,
          check_struct_names, check_purposes, check_tour, check_design, check_failover_rules,
          check_exemptions]


def check(root):
    tree = Tree(root)
    return [problem for rule in CHECKS for problem in rule(tree)]


def main():
    root = os.path.dirname(os.path.dirname(os.path.dirname(os.path.abspath(__file__))))
    root = sys.argv[1] if len(sys.argv) > 1 else root
    problems = check(root)
    for problem in problems:
        print(problem)
    print("%d breaches of the tree's rules" % len(problems))
    return 1 if problems else 0


if __name__ == "__main__":
    sys.exit(main())
