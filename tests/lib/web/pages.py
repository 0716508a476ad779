"""HTTP requests to http-port, for tests."""
import http.client
import json
import pathlib
import re

import eirtest
from eirtest import wait_until

# An HTTP header that gives the server more time to build a page. The default is two seconds, which
# a loaded machine may exceed.
PATIENT = {"X-Prometheus-Scrape-Timeout-Seconds": "50"}


def ask(port, path, method="GET", headers=None):
    """Sends an HTTP request to a local port. Returns the response's status code and body."""
    connection = http.client.HTTPConnection("127.0.0.1", port, timeout=30)
    try:
        connection.request(method, path, headers=headers or {})
        response = connection.getresponse()
        return response.status, response.read().decode()
    finally:
        connection.close()


def firing_alerts(port):
    """Returns the names of the metrics that would raise an alert now, according to the `name ==
    value` conditions under "What to alert on" in docs/monitoring.md."""
    manual = pathlib.Path(eirtest.ROOT, "docs", "monitoring.md").read_text()
    table = manual.split("## What to alert on")[1].split("\n## ")[0]
    samples = ask(port, "/metrics")[1].splitlines()
    return {name for name, value in re.findall(r"`(\w+) == (\d+)`", table)
            if "%s %s" % (name, value) in samples}


class PagesCase(eirtest.TestCase):
    def start_with_pages(self, wait=True, **options):
        """Starts a server with http-port, whose number is in its attribute `pages`."""
        pages = eirtest.free_port()
        server = self.new_server(http_port=pages, http_bind="127.0.0.1", **options)
        server.pages = pages
        return server.start(wait=wait)

    def wait_page(self, server, path, status, text=""):
        """Checks the status and the text of a page."""
        wait_until(lambda: ask(server.pages, path)[0] == status, 20, "%s is %d" % (path, status))
        self.assertIn(text, ask(server.pages, path)[1])


def status(node):
    """Fetches and parses the node's /status.json. `node.pages` must be the node's http-port."""
    code, text = ask(node.pages, "/status.json", headers=PATIENT)
    assert code == 200, (code, text)
    return json.loads(text)


def give_pages(nodes):
    """Gives nodes that are not started yet an http-port, and names and zones."""
    for number, node in enumerate(nodes):
        node.pages = eirtest.free_port()
        node.options.update({"http-port": node.pages, "http-bind": "127.0.0.1",
                             "cluster-announce-human-nodename": "eir-%d" % number,
                             "availability-zone": "zone-" + "abc"[number % 3]})
