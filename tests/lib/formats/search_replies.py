"""Compares a reply of a search command with a recorded one, as far as a client can rely on it.

A recorded step has rules, which say what may differ:

    unordered         the order of rows, or of a list's elements
    ties:NAME         the order of rows that have the same value in that field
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

from resp_client import Client, ReplyError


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

    def result(self, reply):
        """Brings the reply of FT.SEARCH into one form for both protocols."""
        if isinstance(reply, dict):
            result = dict(reply)
        else:
            result, items = {b"total_results": reply[0], b"results": []}, reply[1:]
            while items:
                row = {b"id": items.pop(0)}
                if "WITHSORTKEYS" in self.words[3:]:
                    row[b"sortkey"] = items.pop(0)
                if items and isinstance(items[0], list):
                    fields = items.pop(0)
                    pairs = [fields[at:at + 2] for at in range(0, len(fields), 2)]
                    row[b"extra_attributes"] = sorted(pairs) if "pairs" in self.rules else pairs
                result[b"results"].append(row)
        rows = result[b"results"]
        if "ties" in self.rules:
            name = self.rules["ties"].encode()
            result["order"] = [dict(row.get(b"extra_attributes", {})).get(name) for row in rows]
        if {"unordered", "ties"} & self.rules.keys():
            result[b"results"] = sorted(rows, key=lambda row: row[b"id"])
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
            elif self.words[0] == "FT.SEARCH":
                wanted, found = self.result(wanted), self.result(found)
            elif "unordered" in self.rules:
                wanted, found = sorted(wanted), sorted(found)
        return wanted, self.tolerate(wanted, found)
