"""Compares a reply of a search command with a recorded one, as far as a client can rely on it.

A recorded step has rules, which say what may differ:

    unordered         the order of rows, or of a list's elements
    ties:NAME         the order of rows that have the same value in that field; #score is the score
    no-total          the number before the rows of an aggregation
    sets              the order of a list inside a row
    cursor            the cursor after the rows, but not whether it is 0
    count             the rows, but not their number
    pairs             the order of a row's fields
    floats[:E]        numbers, by E
    json              the spelling of JSON texts
    fields:A,B        the other entries of FT.INFO, and additions at the end of a definition
    names             the values of FT.INFO, and additions at its end
    each              the rules hold for each result inside the reply
    error             the text of an error
    error-contains:T  that text, except that it contains T in any case
"""
import json
import math
import time

from resp_client import Client, ReplyError

AGGREGATIONS = ("FT.AGGREGATE", "FT.CURSOR")


class Recording(Client):
    """Reads a reply from bytes."""

    def __init__(self, data):  # pylint: disable=super-init-not-called
        self.data = data

    def _line(self):
        line, _, self.data = self.data.partition(b"\r\n")
        return line

    def _payload(self, size):
        payload, self.data = self.data[:size], self.data[size + 2:]
        return payload

    def close(self):
        pass

    __del__ = close


def recorded(text):
    return Recording(text.encode("latin-1"))._value()  # pylint: disable=protected-access


def plain(value):
    """A client does not tell a simple string from a bulk one."""
    if isinstance(value, dict):
        return {plain(name): plain(item) for name, item in value.items()}
    if isinstance(value, list):
        return [plain(item) for item in value]
    return value.encode() if isinstance(value, str) else value


def as_map(value):
    return value if isinstance(value, dict) else dict(zip(value[::2], value[1::2]))


class Rules:
    def __init__(self, request, text):
        text, _, self.error_text = text.partition("error-contains:")
        self.rules = dict(rule.partition(":")[::2] for rule in text.split())
        self.words = [word.upper() for word in request]

    def tolerate(self, wanted, found):
        """Returns `found`, with each value that is as good as the wanted one replaced by that."""
        if isinstance(wanted, list) and isinstance(found, list) and len(wanted) == len(found):
            return [self.tolerate(*pair) for pair in zip(wanted, found)]
        if isinstance(wanted, dict) and isinstance(found, dict):
            return {name: self.tolerate(wanted.get(name), item) for name, item in found.items()}
        if type(wanted) is not type(found):
            return found
        return wanted if self.is_as_good(wanted, found) else found

    def is_as_good(self, wanted, found):
        if isinstance(wanted, ReplyError):
            return (bool(self.error_text) or "error" in self.rules) and (
                self.error_text.lower() in str(found).lower())
        try:
            if "json" in self.rules and isinstance(wanted, bytes) and wanted[:1] in (b"[", b"{"):
                return json.loads(wanted) == json.loads(found)
            slack = float(self.rules["floats"] or 1e-5)
            return math.isclose(float(wanted), float(found), rel_tol=slack, abs_tol=slack)
        except (KeyError, TypeError, ValueError):
            return False

    def flat_rows(self, items):
        names = [] if self.words[0] in AGGREGATIONS else [b"id"]
        names += [name for word, name in (("WITHSCORES", b"score"), ("WITHSORTKEYS", b"sortkey"))
                  if word in self.words[3:]]
        while items:
            row = {name: items.pop(0) for name in names}
            if not names or items and isinstance(items[0], list):
                fields = items.pop(0)
                row[b"extra_attributes"] = [fields[at:at + 2] for at in range(0, len(fields), 2)]
            yield row

    def row(self, row):
        fields = row.get(b"extra_attributes")
        if fields is None:
            return row
        is_map = isinstance(fields, dict)
        has_sets = "sets" in self.rules
        pairs = [[name, sorted(value) if has_sets and isinstance(value, list) else value]
                 for name, value in (fields.items() if is_map else fields)]
        is_unordered = is_map or "pairs" in self.rules
        return {**row, b"extra_attributes": sorted(pairs) if is_unordered else pairs}

    def result(self, reply):
        """Brings the reply of FT.SEARCH or FT.AGGREGATE into one form for both protocols."""
        cursor = None
        if "cursor" in self.rules:
            reply, cursor = reply
        if not isinstance(reply, dict):
            reply = {b"total_results": reply[0], b"results": self.flat_rows(reply[1:])}
        rows = list(map(self.row, reply[b"results"]))
        result = {**reply, b"results": rows, "has_cursor": bool(cursor)}
        if "no-total" in self.rules:
            result[b"total_results"] = type(result[b"total_results"])
        if "ties" in self.rules:
            name = self.rules["ties"].encode()
            result["order"] = [row[b"score"] if name == b"#score" else
                               dict(row.get(b"extra_attributes", {})).get(name) for row in rows]
        if {"unordered", "ties"} & self.rules.keys():
            rows.sort(key=lambda row: row.get(b"id") or repr(row[b"extra_attributes"]).encode())
        if "count" in self.rules:
            result[b"results"] = len(rows)
        return result

    def info(self, wanted, found):
        def cut(model, value):
            if isinstance(model, dict):
                return {name: value.get(name) for name in model}
            return value[:len(model)]

        wanted, found = as_map(wanted), as_map(found)
        if "names" in self.rules:
            wanted["names"], found["names"] = list(wanted), list(found)[:len(wanted)]
        found[b"index_definition"] = cut(wanted[b"index_definition"], found[b"index_definition"])
        if len(wanted[b"attributes"]) == len(found[b"attributes"]):
            found[b"attributes"] = list(map(cut, wanted[b"attributes"], found[b"attributes"]))
        for reply in wanted, found:
            reply.get(b"stopwords_list", []).sort()
        names = ["names", *self.rules.get("fields", "").encode().split(b",")]
        return [{name: reply.get(name) for name in names} for reply in (wanted, found)]

    def inside(self, reply):
        if not isinstance(reply, (list, dict)) or not reply:
            return reply
        is_result = isinstance(reply, dict) or (
            isinstance(reply[0], int) and reply[1:2] and isinstance(reply[1], bytes))
        return self.result(reply) if is_result else [self.inside(item) for item in reply]

    def comparable(self, wanted, found):
        """Returns two values, which are equal if the replies agree."""
        wanted, found = plain(wanted), plain(found)
        if isinstance(wanted, (list, dict)) and type(wanted) is type(found):
            if {"fields", "names"} & self.rules.keys():
                wanted, found = self.info(wanted, found)
            elif "each" in self.rules:
                wanted, found = self.inside(wanted), self.inside(found)
            elif self.words[0] in ("FT.SEARCH", *AGGREGATIONS):
                wanted, found = self.result(wanted), self.result(found)
            elif "unordered" in self.rules:
                wanted, found = sorted(wanted), sorted(found)
        return wanted, self.tolerate(wanted, found)


def replay_case(client, head, case):
    """Yields, for each step of a recorded case, two values that must be equal, and the request."""
    setup = head["setup"] + head["data"].get(case.get("data"), [])
    client.pipeline([[word.encode("latin-1") for word in words] for words in setup])
    cursor = 0
    for (request, reply), rules in zip(case["steps"], case["compare"], strict=True):
        if request[0] == "#sleep":  # keys, fields or cursors expire meanwhile
            time.sleep(int(request[1]) / 1000)
            continue
        found = client.ask(*(cursor if word == "#cursor" else word.encode("latin-1")
                             for word in request))
        if "cursor" in rules.split() and isinstance(found, list):
            cursor = found[1] or cursor
        yield *Rules(request, rules).comparable(recorded(reply), found), request
