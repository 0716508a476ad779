"""A real Prometheus for tests. .ci/run puts one on the PATH."""
import json
import os
import pathlib
import shutil
import subprocess
import urllib.parse
from typing import Any

import eirtest
from web.pages import ask

PROMETHEUS, PROMTOOL = shutil.which("prometheus"), shutil.which("promtool")


class Prometheus:
    """Scrapes the jobs of `scrape_configs` and evaluates the rules every second, until the test
    ends."""

    def __init__(self, case: eirtest.TestCase, scrape_configs: list[dict[str, Any]],
                 rule_files: tuple[str, ...] = ()) -> None:
        assert PROMETHEUS
        folder = case.new_server().folder
        settings = pathlib.Path(folder, "prometheus.yml")
        periods = {"scrape_interval": "1s", "scrape_timeout": "1s", "evaluation_interval": "1s"}
        settings.write_text(json.dumps({"global": periods, "scrape_configs": scrape_configs,
                                        "rule_files": rule_files}))
        self.port = eirtest.free_port()
        self.log = os.path.join(folder, "prometheus.log")
        with open(self.log, "wb") as log:
            process = subprocess.Popen(
                [PROMETHEUS, "--config.file", settings, "--storage.tsdb.path", folder + "/data",
                 "--web.listen-address", "127.0.0.1:%d" % self.port], stderr=log)
        case.addCleanup(process.wait)
        case.addCleanup(process.kill)
        eirtest.wait_until(lambda: ask(self.port, "/-/ready")[0] == 200, 30, "Prometheus is ready")

    def get(self, path: str, **parameters: str) -> Any:
        """Queries Prometheus's HTTP API, and returns the `data` of the answer."""
        query = urllib.parse.urlencode(parameters)
        status, answer = ask(self.port, "/api/v1/%s?%s" % (path, query))
        assert status == 200, (parameters, answer)
        return json.loads(answer)["data"]

    def query(self, text: str) -> list[dict[str, Any]]:
        rows: list[dict[str, Any]] = self.get("query", query=text)["result"]
        return rows
