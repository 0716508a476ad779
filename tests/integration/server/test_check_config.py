"""Tests that eir-server --check-config accepts and refuses the same configurations as a real start,
and has no side effects."""
import concurrent.futures
import fcntl
import grp
import itertools
import os
import pathlib
import shutil
import signal
import socket
import subprocess
import tempfile
import unittest

import eirtest
from hosts.environments import may_unshare

CLUSTER = "--cluster-enabled yes "
UNPRIVILEGED = ["setpriv", "--bounding-set=-dac_override,-dac_read_search"] * (os.geteuid() == 0)
FILES = {"good.acl": b"user app on >word ~* +get +config|get\n", "bad.acl": b"user app +nothing\n",
         "secret": b"one\n", "empty": b"", "bad.conf": b"maxmemory lots\n",
         "wide": "one".encode("utf-16"), "wide-lf": "one\n".encode("utf-16"),
         "wide-crlf": "one\r\n".encode("utf-16-be"), "binary": b"\0random bytes"}


def run(folder, *words, text="", prefix=()):
    done = subprocess.run([*prefix, eirtest.eir_server(), *words], cwd=folder, input=text,
                          text=True, capture_output=True, timeout=30 * eirtest.PATIENCE,
                          check=False)
    return done.returncode, done.stdout + done.stderr


def remove(path):
    if path.is_dir():
        shutil.rmtree(path)
    else:
        path.unlink()
    return path


def describe(folder):
    paths = [os.path.join(parent, name) for parent, folders, files in os.walk(folder)
             for name in folders + files]
    return {path: (os.lstat(path).st_ctime_ns, os.lstat(path).st_size) for path in paths}


class Check(eirtest.TestCase):
    def setUp(self):
        super().setUp()
        self.place = pathlib.Path(self.enterContext(tempfile.TemporaryDirectory()))
        for name, content in FILES.items():
            (self.place / name).write_bytes(content)

    def test_a_valid_configuration_passes_and_leaves_no_file(self):
        for words in ("", "--aclfile good.acl", "--rename-command config hidden",
                      CLUSTER + "--cluster-secret-file secret --cluster-shards 3 "
                                "--cluster-share users",
                      CLUSTER + "--appendonly yes --logfile log --pidfile pid --daemonize yes "
                                "--unixsocket socket"):
            with self.subTest(words):
                code, said = run(self.place, *words.split(), "--check-config")
                self.assertEqual(code, 0, said)
                self.assertIn("The configuration is valid", said)
                self.assertEqual(sorted(os.listdir(self.place)), sorted(FILES))

    def test_it_refuses_what_a_start_refuses(self):
        port = str(self.new_server().port)
        (self.place / "nowhere").symlink_to("unmounted/name")
        for words, reason in (
                ("--include bad.conf", "argument must be a memory value"),
                ("--cluster-shards 3", "cluster-shards needs cluster-enabled yes"),
                ("--dir missing", "No such file or directory"),
                ("--logfile missing/log", "Can't open the log file: No such file or directory"),
                ("--logfile nowhere", "Can't open the log file: No such file or directory"),
                ("--unixsocket .", "Unix socket: bind: Address already in use"),
                ("--logfile .", "Can't open the log file: Is a directory"),
                ("--aclfile missing", "Error loading ACLs"),
                ("--aclfile bad.acl", "bad.acl:1"),
                ("--user app +nothing", "Unknown command"),
                ("--rename-command get set", "Target command name already exists"),
                (CLUSTER + "--cluster-secret-file empty", "cluster-secret-file is empty"),
                (CLUSTER + "--cluster-secret-file wide-lf", "is encoded as UTF-16"),
                (CLUSTER + "--cluster-secret-file wide-crlf", "is encoded as UTF-16"),
                ("--bind 127.0.0.1,127.0.0.2", "not by commas"),
                ("--cluster-share users,functions", "not by commas"),
                (CLUSTER + "--cluster-secret-required yes", "needs cluster-secret"),
                (CLUSTER + "--cluster-share users", "cluster-secret"),
                ("--tls-replication yes", "No tls-cert-file configured"),
                ("--tls-replication yes --tls-cert-file empty --tls-key-file empty "
                 "--tls-ca-cert-file empty", "empty"),
                ("--sentinel-port " + port, "needs cluster-enabled yes"),
                (CLUSTER + "--cluster-port " + port, port),
                ("--http-bind 127.0.0.1 --http-port " + port, "Address already in use"),
                ("--bind 127.0.0.1 127.0.0.1", "Address already in use"),
                ("--bind 127.0.0.1:1", "Name or service not known"),
                ("--unixsocket missing/socket", "Unix socket: bind: No such file"),
                ("--unixsocket " + "s" * 200, "path is too long"),
                ("--unixsocket socket --unixsocketgroup no-such-group", "no-such-group"),
                (CLUSTER + "--cluster-config-file missing/n.conf", "missing/n.conf.lock"),
                ("--appendonly yes --appenddirname empty", "empty"),
                ("--port 0", "Configured to not listen anywhere")):
            for flag in (["--check-config"], []):
                with self.subTest(words=words, flag=flag):
                    code, said = run(self.place, "--bind", "127.0.0.1", "--port", port,
                                     *words.split(), *flag)
                    self.assertEqual(code, 1, said)
                    self.assertIn(reason, said)
                    self.assertNotIn("is valid", said)

    def test_it_refuses_files_that_a_start_may_not_open(self):
        port = str(self.new_server().port)
        (self.place / "closed").mkdir(0o555)
        (self.place / "hidden").touch(0)
        prefix = UNPRIVILEGED
        for words, name in ((CLUSTER + "--dir closed", "nodes.conf.lock"),
                            (CLUSTER + "--cluster-config-file hidden", "hidden"),
                            ("--appendonly yes --dir closed", "appendonlydir"),
                            ("--appendonly yes --appenddirname closed", "closed"),
                            ("--dbfilename hidden", "hidden")):
            for flag in (["--check-config"], []):
                with self.subTest(words=words, flag=flag):
                    code, said = run(self.place, "--bind", "127.0.0.1", "--port", port,
                                     *words.split(), *flag, prefix=prefix)
                    self.assertEqual(code, 1, said)
                    self.assertRegex(said, "Can't .*%s|can't open %s" % (name, name))
        self.assertEqual(run(self.place, "--dir", "closed", "--check-config", prefix=prefix)[0], 0)

    def starts(self, folder, port, words):
        """Starts a server with the arguments `words`. Returns True once it answers commands, and
        False if it exits before that."""
        server = subprocess.Popen([*UNPRIVILEGED, eirtest.eir_server(), *words], cwd=folder,
                                  stdout=subprocess.DEVNULL, stderr=subprocess.DEVNULL)

        def has_loaded():
            try:
                with socket.create_connection(("127.0.0.1", port)) as client:
                    client.sendall(b"DBSIZE\r\n")
                    return client.recv(100).startswith(b":")
            except OSError:
                return False
        try:
            eirtest.wait_until(lambda: server.poll() is not None or has_loaded())
            return server.poll() is None
        finally:
            server.kill()
            server.wait()

    def test_it_agrees_with_a_start_whatever_happens_to_a_file_of_the_node(self):
        node = self.start_server(cluster_enabled="yes", appendonly="yes")
        node.call("CLUSTER", "ADDSLOTSRANGE", 0, 16383)
        eirtest.wait_settled([node])
        node.call("SET", "key", "value")
        node.call("SAVE")
        node.stop()
        names = [path.relative_to(node.folder) for path in pathlib.Path(node.folder).rglob("*")]
        self.assertIn(pathlib.Path("appendonlydir/appendonly.aof.manifest"), names)
        harms = {"unreadable": lambda path: path.chmod(0),
                 "read-only": lambda path: path.chmod(0o555),
                 "missing": remove,
                 "a directory": lambda path: remove(path).mkdir(),
                 "a link to nowhere": lambda path: remove(path).symlink_to("unmounted/name")}
        words = ["--bind", "127.0.0.1", "--port", str(node.port), "--appendonly", "yes",
                 *CLUSTER.split()]
        for number, (name, harm) in enumerate(itertools.product(names, harms)):
            with self.subTest(name=name, harm=harm):
                folder = shutil.copytree(node.folder, self.place / str(number))
                harms[harm](folder / name)
                before = describe(folder)
                code, said = run(folder, *words, "--check-config", prefix=UNPRIVILEGED)
                self.assertEqual(describe(folder), before)
                self.assertEqual(code, 0 if self.starts(folder, node.port, words) else 1, said)
                if code != 0:
                    self.assertIn(name.name, said)

    def test_a_node_must_be_able_to_save_nodes_conf(self):
        (self.place / "nodes.conf.lock").touch()
        self.place.chmod(0o555)
        code, said = run(self.place, *CLUSTER.split(), "--check-config", prefix=UNPRIVILEGED)
        self.assertEqual((code, "Can't save nodes.conf" in said), (1, True), said)

    def assert_both_refuse(self, words, prefix, reason):
        port = str(self.new_server().port)
        for flag in (["--check-config"], []):
            with self.subTest(words=words, flag=flag):
                code, said = run(self.place, "--bind", "127.0.0.1", "--port", port,
                                 *words.split(), *flag, prefix=prefix)
                self.assertEqual(code, 1, said)
                self.assertIn(reason, said)

    @unittest.skipUnless(may_unshare(), "skipped: no namespaces can be made here")
    def test_nodes_conf_cannot_be_a_mount_point(self):
        (self.place / "nodes.conf").touch()
        mount = ["unshare", "-m", "sh", "-c", 'mount --bind empty nodes.conf && exec "$@"', "sh"]
        self.assert_both_refuse(CLUSTER, mount, "resource busy")

    @unittest.skipUnless(os.geteuid() == 0, "skipped: only root can give files away")
    def test_it_refuses_what_belongs_to_somebody_else(self):
        prefix = ["setpriv", "--bounding-set=-fowner,-chown"]
        (self.place / "nodes.conf").touch()
        for path, mode in ((self.place, 0o1777), (self.place / "nodes.conf", 0o666)):
            os.chown(path, 65534, 65534)
            path.chmod(mode)
        self.assert_both_refuse(CLUSTER, prefix, "nodes.conf")
        self.assertEqual(run(self.place, *CLUSTER.split(), "--check-config")[0], 0)
        words = "--unixsocket socket --unixsocketgroup " + grp.getgrgid(65534).gr_name
        self.assert_both_refuse(words, prefix, "Unix socket: bind: Permission denied")
        self.place.chmod(0o2777)  # new files get the group of the directory
        self.assertEqual(run(self.place, *words.split(), "--check-config", prefix=prefix)[0], 0)

    def test_it_reads_nodes_conf(self):
        code, said = run(self.place, *CLUSTER.split(), "--cluster-config-file", "bad.conf",
                         "--check-config")
        self.assertEqual((code, "corrupted cluster config file" in said), (1, True), said)

    def test_an_aof_in_one_file_passes_and_stays_in_its_place(self):
        (self.place / "appendonly.aof").write_bytes(b"*2\r\n$4\r\nINCR\r\n$1\r\na\r\n")
        before = describe(self.place)
        code, said = run(self.place, "--appendonly", "yes", "--check-config")
        self.assertEqual((code, describe(self.place)), (0, before), said)

    def test_one_port_may_serve_on_two_addresses(self):
        code, said = run(self.place, *"--bind 127.0.0.1 --port 7000 --http-bind 127.0.0.2 "
                                      "--http-port 7000 --check-config".split())
        self.assertEqual(code, 0, said)

    def test_a_secret_in_utf16_that_can_work_is_only_warned_of(self):
        for name in "wide", "binary":
            code, said = run(self.place, *CLUSTER.split(), "--cluster-secret-file", name,
                             "--check-config")
            self.assertEqual((code, "UTF-16" in said), (0, name == "wide"), said)

    def test_a_seed_that_is_a_uri_is_warned_of(self):
        code, said = run(self.place, *CLUSTER.split(), "--cluster-seeds", "redis://a:1",
                         "--check-config")
        self.assertEqual((code, "takes host:port" in said), (0, True), said)

    def test_help_may_follow_options(self):
        code, said = run(self.place, "--port", "7000", "--help")
        self.assertEqual((code, said[:6]), (0, "Usage:"))
        self.assertIn("is valid", run(self.place, "--requirepass", "--help", "--check-config")[1])

    def test_the_flag_may_stand_anywhere(self):
        for words in ("--check-config bad.conf", "bad.conf --check-config --hz 20",
                      "--hz 20 - --check-config", "--check-config -"):
            code, said = run(self.place, *words.split(), text="maxmemory lots\n")
            self.assertEqual(code, 1, words)
            self.assertIn("argument must be a memory value", said)
        self.assertEqual(run(self.place, "--requirepass", "--check-config")[0], 1)

    def test_it_runs_beside_the_node(self):
        server = self.start_server(cluster_enabled="yes", appendonly="yes")
        code, said = run(server.folder, *server.process.args[1:], "--check-config")
        self.assertEqual(code, 0, said)
        self.assertEqual(server.call("PING"), "PONG")

    def test_it_passes_although_the_node_rewrites_its_aof_meanwhile(self):
        server = self.start_server(appendonly="yes")
        base = next(pathlib.Path(server.folder).glob("appendonlydir/*.base.*"))
        manifest = next(base.parent.glob("*.manifest"))
        self.addCleanup(signal.signal, signal.SIGIO, signal.signal(signal.SIGIO, signal.SIG_IGN))
        # Make --check-config block when it opens the AOF manifest, so that the server can rewrite
        # its AOF meanwhile. A Linux file lease (F_SETLEASE) blocks that open() until the test
        # closes the file.
        with concurrent.futures.ThreadPoolExecutor() as pool, manifest.open() as held:
            fcntl.fcntl(held, fcntl.F_SETLEASE, fcntl.F_WRLCK)
            check = pool.submit(run, server.folder, *server.process.args[1:], "--check-config")
            eirtest.wait_until(lambda: fcntl.fcntl(held, fcntl.F_GETLEASE) != fcntl.F_WRLCK)
            # The test's file lease (F_SETLEASE) now blocks --check-config as it opens the AOF
            # manifest. Replace the manifest with a copy, so that the lease does not block the
            # running server too.
            manifest.unlink()
            manifest.write_text(held.read())
            server.call("BGREWRITEAOF")
            eirtest.wait_until(lambda: not base.exists())
        code, said = check.result()
        self.assertEqual(code, 0, said)


if __name__ == "__main__":
    eirtest.main()
