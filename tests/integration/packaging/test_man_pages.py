"""Tests the generated manual pages: they list every option, and groff formats them without
warnings."""
import os
import re
import shutil
import subprocess
import unittest

import eirtest

MAKER = os.path.join(eirtest.ROOT, "packaging", "manual", "manual.py")
REFERENCE = os.path.join(eirtest.ROOT, "valkey.conf")
PROGRAMS = (eirtest.eir_server, eirtest.eir_cli, eirtest.eir_benchmark, eirtest.eir_check)


def make(*words):
    return subprocess.run([MAKER, *words], check=True, stdout=subprocess.PIPE, text=True).stdout


class Manual(unittest.TestCase):
    def test_a_page_has_every_option_of_its_program(self):
        for program in PROGRAMS:
            page = make(program(), "does something")
            text = subprocess.run([program(), "--help"], check=True, stdout=subprocess.PIPE,
                                  text=True).stdout
            if program == eirtest.eir_cli:
                text += subprocess.check_output([program(), "--cluster", "local", "help"],
                                                text=True)
            options = re.findall(r"^ {1,3}(--?[\w-]+)", text, re.M)
            if program != eirtest.eir_server:
                self.assertGreater(len(options), 4)
            for option in options:
                self.assertIn("\n.TP\n\\fB" + option.replace("-", "\\-"), page)

    def test_the_page_of_the_configuration_has_every_option(self):
        page = make(REFERENCE)
        with open(REFERENCE, encoding="utf-8") as file:
            options = re.findall(r"(?m)^#\n# ([\w-]+) ", file.read())
        self.assertGreater(len(options), 200)
        for option in options:
            self.assertIn("\\fB%s " % option.replace("-", "\\-"), page)

    @unittest.skipUnless(shutil.which("groff"), "skipped: groff is not installed")
    def test_formatting_a_page_gives_no_warning(self):
        format_page = ["groff", "-man", "-Tutf8", "-P-cbou", "-ww"]
        for page in (make(REFERENCE), *(make(program(), "does it") for program in PROGRAMS)):
            done = subprocess.run(format_page, input=page, text=True, capture_output=True,
                                  check=True)
            self.assertEqual(done.stderr, "")
            self.assertTrue("SEE ALSO" in done.stdout)


if __name__ == "__main__":
    eirtest.main()
