"""A model of the JSON commands: keeps documents as Python values, and generates random commands
with their expected replies. It has nothing in common with how the server stores documents."""
import copy
import json
import random
from typing import Any

Place = tuple[Any, Any]  # where a JSON value is: its container, and its name or index there
Step = tuple[str, Any]
NAMES = ["a", "b", "q\"\n", "é", *("k%d" % number for number in range(8))]


def text(value: Any) -> bytes:
    return json.dumps(value, separators=(",", ":"), ensure_ascii=False).encode()


def value_of(rng: random.Random, size: int) -> Any:
    """Returns a random JSON value made of about `size` values. Large results do not fit in one
    block of a document's storage."""
    if size <= 1:
        return rng.choice((None, True, False, rng.randrange(-5, 9), rng.randrange(9), 2.5, [], {},
                           "", "],\\\"{", "x" * rng.choice((3, 30, 30, 30, 300, 1500))))
    count = rng.choice((2, 5, size))
    children = [value_of(rng, size // count) for _ in range(count)]
    if rng.random() < 0.5:
        return children
    return {rng.choice(NAMES) if rng.random() < 0.3 else "m%d" % rng.randrange(10**4): child
            for child in children}


def children(value: Any) -> list[Place]:
    if isinstance(value, list):
        return [(value, index) for index in range(len(value))]
    return [(value, name) for name in value] if isinstance(value, dict) else []


def below(value: Any, name: str) -> list[Place]:
    here = [(value, name)] if isinstance(value, dict) and name in value else []
    return here + [place for parent, key in children(value) for place in below(parent[key], name)]


def take(step: Step, value: Any) -> list[Place]:
    kind, what = step
    if kind == "all":
        return children(value)
    if kind == "below":
        return below(value, what)
    if kind == "name":
        return [(value, what)] if isinstance(value, dict) and what in value else []
    if not isinstance(value, list):
        return []
    indexes = range(len(value))[what] if kind == "slice" else [
        index % len(value) for index in what if -len(value) <= index < len(value)]
    return [(value, index) for index in indexes]


def spell(step: Step) -> str:
    kind, what = step
    if kind in ("name", "below"):
        return (".." if kind == "below" else "") + "[%s]" % json.dumps(what)
    if kind == "slice":
        return "[%d:%d:%d]" % (what.start, what.stop, what.step)
    return "[*]" if kind == "all" else json.dumps(what)


def merged(target: Any, patch: Any) -> Any:
    if not isinstance(patch, dict):
        return copy.deepcopy(patch)
    target = target if isinstance(target, dict) else {}
    for name, value in patch.items():
        if value is None:
            target.pop(name, None)
        else:
            target[name] = merged(target.get(name), value)
    return target


class Document:
    def __init__(self, rng: random.Random) -> None:
        self.rng = rng
        self.box = [{"a": value_of(rng, 400), "b": value_of(rng, 1500), "k0": value_of(rng, 20)}]

    def _step(self, value: Any) -> Step:
        rng, count = self.rng, len(value)
        lot = rng.random()
        if lot < 0.12:
            return ("all", None) if lot < 0.06 else ("below", rng.choice(NAMES))
        if isinstance(value, dict):
            return "name", rng.choice(list(value))
        bounds = [rng.randrange(-count, count) for _ in range(2)]
        if lot < 0.3:
            return "slice", slice(bounds[0], bounds[1], rng.choice((1, 1, 3)))
        return "indexes", bounds[:rng.choice((1, 1, 2))]

    def select(self) -> tuple[str, list[Place]]:
        """Returns a random JSON path, and its distinct matches."""
        path, places = "$", [(self.box, 0)]
        while places:
            parent, key = self.rng.choice(places)
            if not children(parent[key]) or self.rng.random() < (0.03 if path == "$" else 0.45):
                break
            step = self._step(parent[key])
            if step[0] == "below" and ".." in path:
                break
            found = [place for parent, key in places for place in take(step, parent[key])]
            path += spell(step)
            places = list({(id(parent), key): (parent, key) for parent, key in found}.values())
        return path, places

    def command(self) -> tuple[list[Any], Any]:
        """Runs a random command on the model; returns its words without the key, and its reply."""
        rng = self.rng
        path, places = self.select()
        new = value_of(rng, rng.choice((1, 1, 1, 4, 300)) if len(places) < 4 else 1)
        verb = rng.choice(("SET", "ADD", "ADD", "DEL", "MERGE", "ARRINSERT", "ARRAPPEND", "ARRPOP",
                           "ARRTRIM", "STRAPPEND"))
        if verb in ("SET", "MERGE", "DEL") and path != "$":
            return self._overwrite(verb, path, places, new)
        values = [parent[key] for parent, key in places]
        if verb == "ADD" and ".." not in path and values and isinstance(values[0], dict):
            name = "n%d" % rng.randrange(10**9)
            for value in values:
                if isinstance(value, dict):
                    value[name] = copy.deepcopy(new)
            return ["JSON.SET", path + "." + name, text(new)], "OK"
        if verb == "STRAPPEND":
            for parent, key in places:
                if isinstance(parent[key], str):
                    parent[key] += "y\t" * 200
            return (["JSON.STRAPPEND", path, text("y\t" * 200)],
                    [len(parent[key]) if isinstance(parent[key], str) else None
                     for parent, key in places])
        return self._change_arrays(verb, path, values, new)

    def _overwrite(self, verb: str, path: str, places: list[Place], new: Any) -> tuple[Any, Any]:
        if verb == "DEL":
            for parent, key in sorted(places, key=lambda place: -place[1]
                                      if isinstance(place[1], int) else 0):
                del parent[key]
            return ["JSON.DEL", path], len(places)
        if verb == "MERGE" and places and isinstance(new, dict):
            parent, key = places[0]
            names = list(parent[key]) if isinstance(parent[key], dict) else []
            new.update({name: self.rng.choice((None, {"a": 1, "b": None})) for name in names[::3]})
        # Skip a path that ends in a name and may match several parents: the write would also add
        # that name to objects that lack it.
        if path.endswith('"]') and ".." not in path:
            last = path.rindex('["')
            if any(mark in path[:last] for mark in "*:,"):
                return ["JSON.TYPE", "$"], ["object"]
        for parent, key in reversed(places):
            parent[key] = merged(parent[key], new) if verb == "MERGE" else copy.deepcopy(new)
        return ["JSON." + verb, path, text(new)], "OK"

    def _change_arrays(self, verb: str, path: str, values: list[Any], new: Any) -> tuple[Any, Any]:
        arrays = [value for value in values if isinstance(value, list)]
        index = self.rng.randrange(min(map(len, arrays), default=0) + 1)
        words: list[Any] = ["JSON.ARRAPPEND", path, text(new), "7"]
        if verb == "ARRPOP":
            reply = [text(value[min(index, len(value) - 1)]) if isinstance(value, list) and value
                     else None for value in values]
            for array in filter(None, arrays):
                del array[min(index, len(array) - 1)]
            return ["JSON.ARRPOP", path, index], reply
        if verb == "ARRINSERT":
            words = ["JSON.ARRINSERT", path, index, text(new), "7"]
        if verb == "ARRTRIM":
            words = ["JSON.ARRTRIM", path, index // 3, 4 * index + 9]
        for array in arrays:
            at = index if verb == "ARRINSERT" else len(array)
            array[:] = (array[index // 3:4 * index + 10] if verb == "ARRTRIM"
                        else array[:at] + [copy.deepcopy(new), 7] + array[at:])
        return words, [len(value) if isinstance(value, list) else None for value in values]
