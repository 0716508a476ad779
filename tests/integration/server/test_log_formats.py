"""Whatever a client has the server log, each line stays one record of its log-format."""
import json

import eirtest

LOG = "redis.log(redis.LOG_WARNING, ARGV[1])"
# The texts to log. The last one is too long for a log line, so that it is truncated in the middle
# of a UTF-8 character.
TEXTS = [b"\xff", b'quote " and \\', b"two\nlines", "é€".encode(), b"x" + "€".encode() * 400]


class Formats(eirtest.TestCase):
    def marked_lines(self, log_format):
        server = self.start_server(log_format=log_format)
        for text in TEXTS:
            server.call("EVAL", LOG, 0, b"mark " + text)
        with open(server.log_path, encoding="utf-8") as log:
            return [line for line in log if "mark " in line]

    def test_a_line_of_json_is_valid(self):
        messages = [json.loads(line)["message"] for line in self.marked_lines("json")]
        self.assertEqual(len(messages), len(TEXTS))
        self.assertEqual([messages[1], messages[3]], ['<lua> mark quote " and \\',
                                                      "<lua> mark é€"])

    def test_a_message_of_logfmt_is_one_quoted_value(self):
        values = [line.partition(" message=")[2] for line in self.marked_lines("logfmt")]
        self.assertEqual([json.loads(value)[:10] for value in values], ["<lua> mark"] * len(TEXTS))


if __name__ == "__main__":
    eirtest.main()
