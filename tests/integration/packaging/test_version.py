"""Eir's version is written once, in meson.build, and everything that reports it agrees.

tests/packaging/package.sh checks the version of the built Debian package."""
import json
import os
import re
import signal
import subprocess
import urllib.request

import eirtest

TOOLS = {"eir-cli": eirtest.eir_cli, "eir-benchmark": eirtest.eir_benchmark,
         "eir-check": eirtest.eir_check}


def read(*path):
    with open(os.path.join(eirtest.ROOT, *path), encoding="utf-8", errors="replace") as file:
        return file.read()


def output(*command):
    return subprocess.run(command, check=True, stdout=subprocess.PIPE, text=True).stdout


VERSION = re.search(r"^project\('eir', 'c',\n  version: '(\d+\.\d+\.\d+)',",
                    read("meson.build"))[1]


class Version(eirtest.TestCase):
    def test_it_differs_from_what_earlier_releases_report(self):
        self.assertGreaterEqual([int(part) for part in VERSION.split(".")], [0, 7, 0])

    def test_no_source_or_packaging_file_repeats_it(self):
        # Ignore the version of lua-cmsgpack that Eir shows to Lua scripts: it may equal Eir's own.
        literal = re.compile(r"(?<!lua-cmsgpack )(?<![\d.])%s(?!\.?\d)" % re.escape(VERSION))
        paths = [os.path.join(directory, name) for top in ("src", "packaging", "tools")
                 for directory, _, names in os.walk(os.path.join(eirtest.ROOT, top))
                 for name in names if not name.endswith((".md", ".pyc"))]
        self.assertGreater(len(paths), 500)
        self.assertEqual([path for path in paths if literal.search(read(path))], [])

    def test_every_program_prints_it(self):
        self.assertIn(" eir_version=%s " % VERSION, output(eirtest.eir_server(), "--version"))
        for name, program in TOOLS.items():
            self.assertEqual(output(program(), "--version"), "%s %s\n" % (name, VERSION))

    def test_scripts_for_valkey_and_redis_read_the_version_that_info_reports(self):
        server = self.start_server()
        compatible = server.client().info("server")["valkey_version"]
        self.assertIn(" v=%s " % compatible, output(eirtest.eir_server(), "-v"))
        for name, program in (("redis-server", eirtest.eir_server), ("redis-cli", eirtest.eir_cli),
                              ("valkey-benchmark", eirtest.eir_benchmark)):
            link = os.path.join(server.folder, name)
            os.symlink(program(), link)
            line = output(link, "--version")
            self.assertEqual(re.findall(r"\d+\.\d+\.\d+", line)[:2], [compatible, VERSION])

    def test_the_manual_pages_show_it(self):
        generator = os.path.join(eirtest.ROOT, "packaging", "manual", "manual.py")
        pages = [(program(), "purpose") for program in (eirtest.eir_server, *TOOLS.values())]
        for arguments in (*pages, (os.path.join(eirtest.ROOT, "valkey.conf"),)):
            self.assertIn('"Eir %s"' % VERSION, output(generator, *arguments).splitlines()[0])

    def test_a_running_server_reports_it(self):
        port = eirtest.free_port()
        server = self.start_server(http_port=port)
        self.assertEqual(server.client().info("server")["eir_version"], VERSION)
        self.assertIn("Eir %s is starting" % VERSION, server.log())
        self.assertIn("Eir %s\n" % VERSION,
                      output(eirtest.eir_cli(), "-p", str(server.port), "LOLWUT"))
        opener = urllib.request.build_opener(urllib.request.ProxyHandler({}))
        with opener.open("http://127.0.0.1:%d/metrics" % port) as reply:
            self.assertIn('eir_version="%s"' % VERSION, reply.read().decode())
        report = output(eirtest.eir_benchmark(), "-p", str(server.port), "-t", "set", "-n", "1",
                        "-c", "1", "--json")
        self.assertEqual(json.loads(report)["version"], VERSION)

    def test_a_crash_report_names_it(self):
        server = self.start_server()
        start = len(server.log())
        server.signal(signal.SIGABRT)
        eirtest.wait_until(lambda: "Eir %s" % VERSION in server.log()[start:])


if __name__ == "__main__":
    eirtest.main()
