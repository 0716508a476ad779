"""Headless Chromium, driven by the DevTools protocol over a pipe, so that it needs no library."""
from __future__ import annotations

import base64
import json
import os
import pathlib
import select
import shutil
import signal
import subprocess
import tempfile
import unittest
from typing import Any

from eirtest import PATIENCE, wait_until

FLAGS = ["--headless", "--remote-debugging-pipe", "--disable-gpu", "--no-first-run",
         "--disable-quic", "--disable-background-networking", "--disable-component-update",
         "--disable-sync", "--disable-extensions", "--disable-dev-shm-usage", "--no-proxy-server",
         "--disable-breakpad", "--hide-scrollbars",
         "--host-resolver-rules=MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"]
KEYS = {"Tab": (9, ""), "Enter": (13, "\r"), " ": (32, " ")}


class Browser:
    """One tab of a Chromium browser. `complaints` collects the page's JavaScript exceptions and its
    violations of the Content-Security-Policy."""

    def __init__(self) -> None:
        program = shutil.which("chromium") or shutil.which("chromium-browser")
        if program is None:
            raise unittest.SkipTest("chromium is not installed")
        self.folder = tempfile.mkdtemp(prefix="eir-browser-")
        flags = FLAGS + ["--user-data-dir=" + self.folder] + ["--no-sandbox"] * (os.geteuid() == 0)
        # Chromium reads commands from descriptor 3, and answers on 4.
        self.process = subprocess.Popen(
            ["sh", "-c", 'exec "$@" 3<&0 4>&1 </dev/null >/dev/null', "sh", program, *flags],
            stdin=subprocess.PIPE, stdout=subprocess.PIPE, stderr=subprocess.DEVNULL, bufsize=0,
            start_new_session=True, env=dict(os.environ, HOME=self.folder, TMPDIR=self.folder))
        self.input = b""
        self.count = 0
        self.session: dict[str, str] = {}
        self.complaints: list[str] = []
        target = self.call("Target.createTarget", url="about:blank")["targetId"]
        self.session = self.call("Target.attachToTarget", targetId=target, flatten=True)
        self.call("Runtime.enable")
        self.call("Log.enable")

    def close(self) -> None:
        os.killpg(self.process.pid, signal.SIGKILL)
        self.process.communicate()
        shutil.rmtree(self.folder, ignore_errors=True)

    def receive(self) -> Any:
        assert self.process.stdout is not None
        while b"\0" not in self.input:
            assert select.select([self.process.stdout], [], [], 60 * PATIENCE)[0], "Chromium hangs"
            more = self.process.stdout.read(1 << 16)
            assert more, "Chromium has ended"
            self.input += more
        message, self.input = self.input.split(b"\0", 1)
        return json.loads(message)

    def call(self, method: str, **params: Any) -> Any:
        assert self.process.stdin is not None
        self.count += 1
        request = dict(self.session, id=self.count, method=method, params=params)
        self.process.stdin.write(json.dumps(request).encode() + b"\0")
        while (message := self.receive()).get("id") != self.count:
            facts = message.get("params", {})
            if "exceptionDetails" in facts or facts.get("entry", {}).get("source") == "security":
                self.complaints.append(json.dumps(facts))
        assert "error" not in message, message
        return message["result"]

    def resize(self, width: int, height: int = 800, scheme: str = "light") -> None:
        self.call("Emulation.setDeviceMetricsOverride", width=width, height=height,
                  deviceScaleFactor=1, mobile=False)
        self.call("Emulation.setEmulatedMedia",
                  features=[{"name": "prefers-color-scheme", "value": scheme}])

    def open(self, url: str) -> None:
        self.resize(1200)
        self.call("Page.navigate", url=url)

    def evaluate(self, expression: str) -> Any:
        outcome = self.call("Runtime.evaluate", expression=expression, returnByValue=True)
        assert "exceptionDetails" not in outcome, outcome
        return outcome["result"].get("value")

    def texts(self, selector: str) -> list[str]:
        """Returns the text of each visible element that matches, with whitespace collapsed."""
        found = self.evaluate("[...document.querySelectorAll(%s)].filter(e => e.checkVisibility())"
                              ".map(e => e.innerText)" % json.dumps(selector))
        return [" ".join(text.split()) for text in found]

    def wait_text(self, selector: str, text: str, seconds: float = 30) -> None:
        try:
            wait_until(lambda: any(text in found for found in self.texts(selector)), seconds)
        except AssertionError:
            raise AssertionError("%s does not show %r. The page: %s %s" % (
                selector, text, self.texts("body"), self.complaints)) from None

    def press(self, key: str) -> None:
        code, text = KEYS[key]
        for kind in "keyDown", "keyUp":
            self.call("Input.dispatchKeyEvent", type=kind, key=key, windowsVirtualKeyCode=code,
                      text=text)

    def overflows(self) -> bool:
        return bool(self.evaluate("document.documentElement.scrollWidth > innerWidth"))

    def screenshot(self, path: pathlib.Path) -> None:
        size = self.call("Page.getLayoutMetrics")["cssContentSize"]
        shot = self.call("Page.captureScreenshot", captureBeyondViewport=True,
                         clip=dict(size, scale=1))
        path.write_bytes(base64.b64decode(shot["data"]))
