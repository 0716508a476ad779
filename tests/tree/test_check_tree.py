"""The checker of the tree, checked: small trees that each break one rule."""
import itertools
import os
import sys
import tempfile
import unittest

sys.path.insert(0, os.path.dirname(os.path.abspath(__file__)))
import check_tree  # noqa: E402

OPENING = "/* A file. */\n"


class Rules(unittest.TestCase):
    def problems(self, files):
        with tempfile.TemporaryDirectory() as root:
            for path, text in files.items():
                path = os.path.join(root, path)
                os.makedirs(os.path.dirname(path), exist_ok=True)
                with open(path, "w", encoding="utf-8") as file:
                    file.write(text)
            return [str(problem) for problem in check_tree.check(root)]

    def expect(self, files, *parts):
        found = self.problems(files)
        self.assertEqual(len(found), 1, found)
        for part in parts:
            self.assertIn(part, found[0])

    def expect_none(self, files):
        self.assertEqual(self.problems(files), [])

    def test_the_rules_of_a_failover_have_limits(self):
        def names(pattern, count):
            return "".join(pattern % number for number in range(count))

        def files(times=0, obstacles=0, inputs=0):
            return {
                "src/node/bus/a.h": "/* A. */\n" + names("#define A%d_MS 1\n",
                                                         check_tree.TIMES_MAX + times),
                check_tree.ELIGIBILITY: "/* A. */\nenum obstacle {\nOBSTACLE_NONE,\n%s};\n" % names(
                    "OBSTACLE_%d, /* a, b */\n", check_tree.OBSTACLES_MAX + obstacles),
                check_tree.RECOVERY_RULES:
                    "/* A. */\nstruct copy {\nbool a, b;\n};\nstruct recovery_case {\n%s};\n"
                    % names("bool a%d;\n", check_tree.RECOVERY_INPUTS_MAX - 2 + inputs)}
        self.expect_none(files())
        self.expect(files(times=1), "_MS constants")
        self.expect(files(obstacles=1), "reasons why a replica does not stand")
        self.expect(files(inputs=1), "inputs of recovery_decide")

    def test_the_exemptions_of_the_simulators_have_a_limit(self):
        rows = "/* CITED(name) */\n" + 'CITED(A, WIDE, "a", "b")\n' * check_tree.EXEMPTIONS_MAX
        self.expect_none({check_tree.EXEMPTIONS: rows})
        self.expect({check_tree.EXEMPTIONS: rows + 'REASONED(B, DEEP, "c")\n'}, "exemptions")

    def test_those_limits_leave_no_room_for_another(self):
        root = os.path.join(os.path.dirname(os.path.abspath(check_tree.__file__)), "..", "..")
        tree = check_tree.Tree(root)
        for _, what, count, limit in check_tree.failover_counts(tree):
            self.assertEqual(count, limit, what)
        self.assertEqual(check_tree.exemption_count(tree), check_tree.EXEMPTIONS_MAX)

    def test_an_arrow_that_points_up_is_a_breach(self):
        files = {"src/base/a.h": OPENING, "src/resp/b.h": OPENING + '#include "base/a.h"\n'}
        self.expect_none(files)
        files["src/base/a.h"] = OPENING + '#include "resp/b.h"\n'
        self.expect(files, "src/base/a.h:2", "base may not include resp")

    def test_only_an_old_file_may_define_a_struct_name_a_second_time(self):
        definition = OPENING + "struct pair {\n    int a;\n};\n"
        files = {"src/base/a.h": definition, "src/resp/b.c": OPENING + "struct pair;\n"}
        self.expect_none(files)
        files["src/resp/b.c"] = definition
        self.expect(files, "src/resp/b.c:2", "struct pair is also defined in src/base/a.h")
        files[check_tree.OLD_FILES] = "src/resp/b.c\n"
        self.expect(files, "src/base/a.h:2", "struct pair is also defined in src/resp/b.c")
        files[check_tree.OLD_FILES] += "src/base/a.h\n"
        self.expect_none(files)

    def test_each_program_of_tools_has_its_own_layers(self):
        files = {"src/keyspace/a.h": OPENING,
                 "src/tools/check/main.c": OPENING + '#include "keyspace/a.h"\n'}
        self.expect_none(files)
        files["src/tools/cli/main.c"] = files["src/tools/check/main.c"]
        self.expect(files, "src/tools/cli/main.c:2", "tools may not include keyspace")

    def test_a_sub_directory_includes_only_those_below_it(self):
        files = {"src/node/aof/a.h": OPENING,
                 "src/node/repl/b.h": OPENING + '#include "node/aof/a.h"\n'}
        self.expect_none(files)
        files["src/node/core/c.h"] = files["src/node/repl/b.h"]
        self.expect(files, "src/node/core/c.h:2", "node/aof/a.h is above node/core")

    def test_a_call_into_a_higher_sub_directory_is_a_use(self):
        files = {"src/node/aof/a.c": OPENING + "void aa(void)\n{\n}\n",
                 "src/node/core/b.c": OPENING + "void bb(void)\n{\n    aa();\n}\n"}
        self.expect(files, "src/node/core/b.c:4", "node/aof/a.c is above node/core (aa)")

    def test_a_field_of_a_higher_sub_directory_is_a_use(self):
        whole = '#include "node/aof/a.h"\nstruct node {\n    struct aof *aof;\n};\n'
        files = {"src/node/aof/a.h": OPENING + "struct aof {\n    int size;\n};\n",
                 "src/node/core/state.h": OPENING + whole,
                 "src/node/repl/b.c": OPENING + "void bb(void)\n{\n    node->aof->size++;\n}\n"}
        self.expect_none(files)
        files["src/node/core/b.c"] = files.pop("src/node/repl/b.c")
        self.expect(files, "src/node/core/b.c:4", "node/aof/a.h is above node/core (node->aof)")

    def test_the_programs_in_tools_do_not_use_each_other(self):
        def including(user, used):
            return {"src/tools/%s/a.h" % used: OPENING,
                    "src/tools/%s/b.h" % user: OPENING + '#include "tools/%s/a.h"\n' % used}
        for user, used in itertools.permutations(("cli", "benchmark", "check"), 2):
            self.expect_none(including(user, "common"))
            self.expect(including(user, used), "tools/%s/a.h is " % used, "tools/%s (" % user)
        self.expect_none(including("cli", "cluster"))
        self.expect(including("cluster", "cli"), "tools/cli/a.h is above tools/cluster")
        self.expect(including("check", "client"), "tools/client/a.h is not for tools/check")

    def test_a_sub_directory_must_be_on_the_map(self):
        self.expect({"src/node/misc/a.c": OPENING}, "node/misc is not on the map")
        self.expect({"src/base/misc/a.c": OPENING}, "base has no sub-directories on the map")

    def test_an_internal_header_stays_inside(self):
        files = {"src/base/internal.h": OPENING,
                 "src/resp/b.c": OPENING + '#include "base/internal.h"\n'}
        self.expect(files, "for its own folder alone")

    def test_the_inside_of_a_node_is_not_for_its_shell(self):
        files = {"src/node/core/state.h": OPENING,
                 "src/admin/b.c": OPENING + '#include "node/core/state.h"\n'}
        self.expect_none(files)
        files["src/server/b.c"] = files["src/admin/b.c"]
        self.expect(files, "src/server/b.c:2", "for node and admin alone")

    def test_a_folder_must_be_on_the_map(self):
        self.expect({"src/misc/a.c": OPENING}, "'misc' is not on the map")

    def test_headers_do_not_include_each_other_in_a_circle(self):
        files = {"src/base/a.h": OPENING + '#include "base/b.h"\n',
                 "src/base/b.h": OPENING + '#include "base/c.h"\n',
                 "src/base/c.h": OPENING + '#include "base/a.h"\n'}
        self.expect(files, "circle: a.h includes b.h", "c.h includes a.h")

    def test_sources_do_not_call_each_other_in_a_circle(self):
        files = {"src/base/a.c": OPENING + "void a(void)\n{\n    bb();\n}\nvoid aa(void)\n{\n}\n",
                 "src/base/b.c": OPENING + "void bb(void)\n{\n}\n"}
        self.expect_none(files)
        files["src/base/b.c"] = OPENING + "void bb(void)\n{\n    aa();\n}\n"
        self.expect(files, "circle: a.c uses b.c (line 4: bb)", "b.c uses a.c (line 4: aa)")

    def test_a_static_function_of_the_same_name_is_no_use(self):
        files = {"src/base/a.c": OPENING + "void a(void)\n{\n    bb();\n}\nvoid aa(void)\n{\n}\n",
                 "src/base/b.c": OPENING + "static void aa(void)\n{\n}\n"
                                           "void bb(void)\n{\n    aa();\n}\n"}
        self.expect_none(files)

    def test_a_function_has_at_most_70_lines(self):
        def function(body_lines):
            return OPENING + "int long_one(int a,\n             int b)\n{\n" + \
                "    a += b;\n" * body_lines + "}\n"
        self.expect_none({"src/base/a.c": function(66)})
        self.expect({"src/base/a.c": function(67)}, "src/base/a.c:2", "long_one has 71 lines")

    def test_files_and_lines_have_limits(self):
        self.expect({"src/base/a.c": OPENING + "void a(void);\n" * 911}, "src/base/a.c:912",
                    "911 lines of code, the limit is 910")
        self.expect({"src/base/a.h": OPENING + "void a(void); /* Why. */\n" * 271},
                    "271 lines of code, the limit is 270")
        self.expect({"tests/a.py": '"""A."""\nb = """\n' + "# a\n" * 908 + '"""\nc = 1  # Why.\n'},
                    "911 lines of code, the limit is 910")
        self.expect({"src/base/a.c": OPENING + "/*" + "x" * 99 + "*/\n"}, "103 columns")
        self.expect({"tests/a.py": '"""A."""\n#' + "x" * 100 + "\n"}, "101 columns")

    def test_a_comment_counts_towards_no_limit(self):
        why = "\n/* Why,\n * at length. */\n"
        self.expect_none({
            "src/base/a.c": OPENING + (why + "void a(void);\n") * 910,
            "src/base/b.h": OPENING + (why + "void b(void);\n") * 270,
            "src/base/c.c": OPENING + "void c(int a)\n{\n" + (why + "    a++;\n") * 67 + "}\n",
            "tests/a.py": '"""A."""\n' + '\n# Why.\ndef a():\n  """Why,\n  too."""\n  a()\n' * 455})

    def test_columns_are_characters(self):
        self.expect_none({"src/base/a.c": OPENING + "/* " + "é" * 94 + " */\n"})

    def test_calls_stay_behind_their_doors(self):
        body = OPENING + "void a(void)\n{\n    b = %s(1);\n}\n"
        for call in ("malloc", "time", "rand", "strcpy", "sprintf", "socket", "fopen"):
            self.expect({"src/resp/a.c": body % call}, "src/resp/a.c:4", call + "() is allowed in")
        self.expect_none({"src/os/a.c": body % "socket"})
        self.expect_none({"src/base/memory.c": body % "malloc"})

    def test_members_and_words_in_text_are_no_calls(self):
        self.expect_none({"src/resp/a.c": OPENING + "/* free(x) */\nvoid a(void)\n{\n"
                                          '    ops->close(1);\n    ops.open(2);\n'
                                          '    log_debug("rand()");\n}\n'})

    def test_a_function_of_ones_own_is_no_call_of_the_library(self):
        self.expect_none({"src/resp/a.c": OPENING + "static void send(int x)\n{\n}\n\n"
                                          "void b(void)\n{\n    send(1);\n}\n"})

    def test_libraries_stay_behind_their_doors(self):
        self.expect({"src/resp/a.c": OPENING + "#include <openssl/ssl.h>\n"},
                    "src/os/tls_library.h")
        self.expect({"src/resp/a.c": OPENING + "#include <unistd.h>\n"}, "<unistd.h>")
        self.expect_none({"src/tools/cli/prompt.c": OPENING + "#include <histedit.h>\n",
                          "src/base/output.h": OPENING + "#include <sys/uio.h>\n"})

    def test_state_that_changes_is_a_breach(self):
        for line in ("static int count;", "static const char *name;", "int shared = 1;",
                     "struct list nodes;", "static struct table table = { 0 };",
                     "_Thread_local int depth;", "static void (*hook)(void);"):
            self.expect({"src/resp/a.c": OPENING + line + "\n"}, "src/resp/a.c:2", "mutable state")
        self.expect({"src/resp/a.c": OPENING + "void a(void)\n{\n    static int calls;\n}\n"},
                    "src/resp/a.c:4", "mutable state")
        self.expect_none({"src/base/log.c": OPENING + "static int level;\n"})

    def test_what_never_changes_is_none(self):
        self.expect_none({"src/resp/a.c": OPENING + "static const int few = 3;\n"
                          "static const char *const names[] = { 0 };\n"
                          "static const struct row rows[] = {\n    { 1 },\n};\n"
                          "static void (*const hooks[])(void) = { 0 };\n"
                          "struct later;\nstatic int twice(int x);\n"
                          "static int twice(int x)\n{\n    return x * 2;\n}\n"
                          "static void each(void (*visit)(int x))\n{\n    visit(1);\n}\n"})

    def test_a_file_says_what_it_holds(self):
        self.expect({"src/base/a.c": "#include <string.h>\n"}, "does not open with a comment")
        self.expect({"tests/a.py": "import os\n"}, "does not open with a docstring")

    def test_every_name_in_the_tour_exists(self):
        tour = "`base/a.c` `src/base/a.c` `a.c` `do_it` `do_it()` `base/` `A_THING` `word`\n"
        files = {"src/base/a.c": OPENING + "void do_it(void)\n{\n    A_THING;\n}\n",
                 "src/README.md": tour}
        self.expect_none(files)
        self.expect(dict(files, **{"src/README.md": tour + "`do_that`\n"}),
                    "src/README.md:2", "do_that")
        self.expect(dict(files, **{"src/README.md": "`base/b.c`\n"}), "no file is called base/b.c")

    def test_every_name_in_the_walks_the_recipes_and_the_style_exists(self) -> None:
        for page in ("src/node/README.md", "src/node/proxy/README.md",
                     "docs/internals/recipes.md", "docs/internals/style.md"):
            self.expect({page: "`do_that`\n"}, page + ":1", "do_that")
            self.expect({page: "`base/b.def`\n"}, page + ":1", "no file is called base/b.def")

    def test_every_section_that_is_cited_exists(self) -> None:
        page = "docs/internals/design.md"  # apart from the numbers: this file is checked, too
        files = {"src/base/a.c": "/* A file (%s, 2).\n *\n * More (%s,\n * 1). */\n" % (page, page),
                 page: "# Design\n\n## 1. One\n\n## 2. Two: `base/a.c`\n"}
        self.expect_none(files)
        self.expect(dict(files, **{page: "## 2. Two\n"}), "src/base/a.c:3", "has no section 1")
        self.expect(dict(files, **{page: files[page] + "`base/b.c`\n"}), page + ":6", "base/b.c")


if __name__ == "__main__":
    unittest.main()
