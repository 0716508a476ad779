"""TLS on one server: client authentication, data transfer, options, renewal, and the tools."""
import json
import os
import pathlib
import shutil
import socket
import ssl
import subprocess

import eirtest
from certificates import Authority, context_of
from clients.node_libraries import modules
from eirtest import wait_until
from encrypted import EncryptedCase
from resp_client import Client, encode
from web.pages import ask

# A Node.js script that prints, for each client certificate, what ioredis and node-redis get for a
# PING.
NODE_PINGS = """
const [port, ca, identities] = JSON.parse(process.argv[1]), read = require('fs').readFileSync;
(async () => {
    for (const [cert, key] of identities) {
        const tls = { host: '127.0.0.1', port, ca: read(ca), cert: cert && read(cert),
                      key: key && read(key) };
        const socket = { tls: true, reconnectStrategy: false, ...tls };
        for (const client of [
            new (require('ioredis'))({ tls, lazyConnect: true, retryStrategy: null }),
            require('redis').createClient({ socket })]) {
            console.log(await new Promise((resolve, reject) => {
                client.on('error', reject);
                client.connect().then(() => client.ping()).then(resolve, reject);
            }).catch(() => 'refused'));
        }
    }
    process.exit(0);
})();
"""


def connect(server, context, **options):
    plain = socket.create_connection(("127.0.0.1", server.port), 30)
    return context.wrap_socket(plain, server_hostname="localhost", **options)


def gets_in(server, context):
    try:
        with Client(server.port, tls=context) as client:
            return client.call("PING") == "PONG"
    except OSError:
        return False


def serial_shown(server):
    with server.client() as client:
        return client.socket.getpeercert()["serialNumber"]


class Clients(EncryptedCase):
    def identities(self):
        """Returns client certificates: valid, none, from another CA, expired, not yet valid, and
        not meant for clients."""
        ours = self.authority
        return (ours.identity, (), self.new_authority("other").identity,
                ours.issue("old", -100, -10), ours.issue("early", 1000, 2000),
                (ours.ca, os.path.join(ours.folder, "ca.key")))

    def test_libraries_of_node_get_in_with_the_right_certificate_only(self):
        if modules() is None:
            self.skipTest("npm, or its registry, is missing")
        given = json.dumps([self.start_encrypted().port, self.authority.ca, self.identities()])
        said = subprocess.check_output(["node", "-e", NODE_PINGS, given], cwd=modules(), timeout=90)
        self.assertEqual(said.split(), [b"PONG"] * 2 + [b"refused"] * 10)

    def test_who_gets_in(self):
        ours, identities = self.authority, self.identities()
        server = self.start_encrypted()
        for demand, admitted in (("yes", 1), ("optional", 2), ("no", 6)):
            server.call("CONFIG", "SET", "tls-auth-clients", demand)
            self.assertEqual([gets_in(server, context_of(ours.ca, one)) for one in identities],
                             [True] * admitted + [False] * (6 - admitted), demand)
        self.assertIn("peer did not return a certificate", server.log())
        self.assertIn("certificate has expired", server.log())

    def test_a_certificate_logs_in(self):
        server = self.start_encrypted(requirepass="word")
        admin = server.client(password="word")
        for name, state in (("shop", "on"), ("urn:a", "off"), ("urn:b", "on")):
            admin.call("ACL", "SETUSER", name, state, ">other", "+acl|whoami")
        shop = context_of(self.authority.ca, self.authority.issue("shop", uris=("urn:a", "urn:b")))
        self.assertEqual(server.client(tls=shop).ask("PING").code, "NOAUTH")
        for field, user in (("CN", b"shop"), ("URI", b"urn:b")):
            admin.call("CONFIG", "SET", "tls-auth-clients-user", field)
            self.assertEqual(server.client(tls=shop).call("ACL", "WHOAMI"), user)
            self.assertEqual(server.client(tls=shop).ask("GET", "a").code, "NOPERM")
            self.assertEqual(server.client().ask("PING").code, "NOAUTH")
        self.assertEqual(admin.info("stats")["acl_access_denied_tls_cert"], "1")

    def test_a_plain_client_hears_no_resp(self):
        server = self.start_encrypted()
        with socket.create_connection(("127.0.0.1", server.port), 30) as plain:
            plain.sendall(encode("SET", "a", 1))
            self.assertIn(plain.recv(100)[:1], (b"", b"\x15"))
        self.assertIsNone(server.call("GET", "a"))

    def test_large_values_and_long_pipelines(self):
        value = os.urandom(20000000)
        with self.start_encrypted(appendonly="yes", appendfsync="always").client() as client:
            replies = client.pipeline([("SET", "a", value), ("GET", "a")] + [("INCR", "n")] * 5000)
            self.assertTrue(replies == ["OK", value, *range(1, 5001)])

    def test_a_command_between_handshake_and_end_is_run(self):
        server = self.start_encrypted()
        for _ in range(20):
            with connect(server, self.authority.context()) as link:
                link.sendall(encode("INCR", "n"))
                link.shutdown(socket.SHUT_WR)
                while link.recv(4096):
                    pass
        self.assertEqual(server.call("GET", "n"), b"20")

    def test_a_command_that_waits_is_answered_after_the_clients_goodbye(self):
        server = self.start_encrypted()
        admin = server.client()
        admin.call("CLIENT", "PAUSE", 1000000, "WRITE")
        with connect(server, self.authority.context()) as link:
            link.sendall(encode("PING"))
            self.assertEqual(link.recv(100), b"+PONG\r\n")
            link.sendall(encode("INCR", "n"))
            link.setblocking(False)
            with self.assertRaises(ssl.SSLWantReadError):
                link.unwrap()
            link.settimeout(30)
            wait_until(lambda: admin.info("clients")["blocked_clients"] == "1")
            admin.pipeline([("PING",), ("PING",)])
            admin.call("CLIENT", "UNPAUSE")
            self.assertEqual(link.recv(100), b":1\r\n")

    def test_both_ends_say_goodbye(self):
        server = self.start_encrypted()
        with connect(server, self.authority.context(), suppress_ragged_eofs=False) as link:
            link.sendall(b"QUIT\r\n")
            self.assertEqual((link.recv(10), link.recv(10)), (b"+OK\r\n", b""))
        with connect(server, self.authority.context()) as link:
            link.sendall(b"PING\r\n")
            link.recv(10)
            self.assertEqual(link.unwrap().recv(10), b"")

    def test_handshakes_that_are_given_up_leave_nothing(self):
        server = self.start_encrypted()
        out = ssl.MemoryBIO()
        with self.assertRaises(ssl.SSLWantReadError):
            self.authority.context().wrap_bio(ssl.MemoryBIO(), out, False, "x").do_handshake()
        hello = out.read()
        for size in [*range(0, len(hello), 7)] + [len(hello)] * 50:
            with socket.create_connection(("127.0.0.1", server.port), 30) as plain:
                plain.sendall(hello[:size])
                if size == len(hello):
                    server.call("CLIENT", "KILL", "ADDR", "127.0.0.1:%d" % plain.getsockname()[1])
        wait_until(lambda: server.client().info("clients")["connected_clients"] == "1")
        self.assertEqual(server.stop(), 0)

    def test_one_too_many_is_told_so(self):
        server = self.start_encrypted()
        with server.client() as first:
            first.call("CONFIG", "SET", "maxclients", 1)
            with connect(server, self.authority.context()) as link:
                self.assertEqual(link.recv(100), b"-ERR max number of clients reached\r\n")

    def test_sessions_resume_where_allowed(self):
        server = self.start_encrypted()
        for version in (ssl.TLSVersion.TLSv1_2, ssl.TLSVersion.TLSv1_3):
            context, session, resumed = self.authority.context(), None, []
            context.maximum_version = version
            for caching in ("yes", None, "no", None):
                if caching:
                    server.call("CONFIG", "SET", "tls-session-caching", caching)
                with connect(server, context, session=session) as link:
                    link.sendall(b"PING\r\n")
                    self.assertEqual(link.recv(10), b"+PONG\r\n")
                    session = link.session
                    resumed.append(link.session_reused)
            self.assertEqual(resumed, [False, True, False, False])


class Options(EncryptedCase):
    def test_a_start_that_cannot_encrypt_is_refused(self):
        old = self.authority.issue("old", -100, -10)
        for options, why in ((dict(tls_cert_file=""), "No tls-cert-file configured!"),
                             (dict(tls_ca_cert_file=""), "Either tls-ca-cert-file or"),
                             (dict(tls_key_file=old[1]), "key values mismatch"),
                             (dict(tls_cert_file=old[0], tls_key_file=old[1]), "has expired")):
            self.assertIn(why, self.refuse_to_start(self.encrypt(self.new_server(**options))))

    def test_a_file_in_utf16_is_refused_for_its_encoding(self):
        wide = os.path.join(self.folder, "wide.pem")
        for option, source, encoding in (("tls_cert_file", self.authority.identity[0], "utf-16"),
                                         ("tls_key_file", self.authority.identity[1], "utf-16-le"),
                                         ("tls_ca_cert_file", self.authority.ca, "utf-16-be"),
                                         ("tls_dh_params_file", self.authority.ca, "utf-16")):
            with open(source, encoding="ascii") as text, open(wide, "w", encoding=encoding) as file:
                file.write(text.read())
            self.assertIn(wide + ": it is encoded as UTF-16",
                          self.refuse_to_start(self.encrypt(self.new_server(**{option: wide}))))

    def test_a_change_that_fails_changes_nothing(self):
        server = self.start_encrypted()
        before = server.call("CONFIG", "GET", "tls-*")
        for name in ("cert-file", "key-file", "ca-cert-file", "dh-params-file", "client-cert-file",
                     "protocols", "ciphers", "ciphersuites"):
            self.assertEqual(str(server.client().ask("CONFIG", "SET", "tls-" + name, "foo")),
                             "ERR CONFIG SET failed (possibly related to argument 'tls-%s') - "
                             "Unable to update TLS configuration. Check server logs." % name)
        refused = server.client().ask("CONFIG", "SET", "tls-port", self.start_server().port)
        self.assertIn("Unable to listen on this port", str(refused))
        self.assertEqual(server.call("CONFIG", "GET", "tls-*"), before)

    def test_versions_and_ciphers(self):
        server = self.start_encrypted(tls_ciphersuites="TLS_CHACHA20_POLY1305_SHA256")
        with server.client() as client:
            self.assertEqual(client.socket.cipher()[0], "TLS_CHACHA20_POLY1305_SHA256")
            client.call("CONFIG", "SET", "tls-protocols", "tlsv1.2", "tls-ciphers", "AES128+AESGCM:"
                        "AES256", "tls-prefer-server-ciphers", "yes")
        with server.client() as client:
            self.assertEqual(client.socket.cipher()[0], "ECDHE-ECDSA-AES128-GCM-SHA256")

    def test_a_locked_key_and_a_directory_of_authorities(self):
        key = os.path.join(self.folder, "locked.key")
        subprocess.run(["openssl", "pkey", "-in", self.authority.identity[1], "-aes128", "-passout",
                        "pass:sesame", "-out", key], check=True)
        shutil.copy(self.authority.ca, self.folder)
        subprocess.run(["openssl", "rehash", self.folder], check=True)
        server = self.encrypt(self.new_server(tls_key_file=key, tls_ca_cert_file="",
                                              tls_ca_cert_dir=self.folder))
        self.assertIn("Failed to load private key", self.refuse_to_start(server))
        server.options["tls-key-file-pass"] = "sesame"
        self.assertEqual(server.start().call("PING"), "PONG")
        self.assertNotIn("sesame", server.log())


class Renewal(EncryptedCase):
    def mount(self, name, identity):
        """Installs a certificate and key as Kubernetes updates a mounted secret: it writes a new
        directory, and switches one symbolic link to it."""
        os.mkdir(os.path.join(self.folder, name))
        for source, file in zip(identity, ("tls.crt", "tls.key")):
            shutil.copy(source, os.path.join(self.folder, name, file))
        os.symlink(name, self.folder + "/next")
        os.replace(self.folder + "/next", self.folder + "/data")

    def test_a_certificate_for_servers_only_is_taken_where_nobody_asks_for_more(self):
        self.mount("first", self.authority.identity)
        files = {"tls_cert_file": self.folder + "/data/tls.crt", "tls_auto_reload_interval": 1,
                 "tls_key_file": self.folder + "/data/tls.key"}
        member = self.start_encrypted(**files)
        alone = self.start_encrypted(tls_replication="no", **files)
        first = serial_shown(member)
        for uses, lacks in (("clientAuth", "serverAuth"), ("serverAuth", "clientAuth")):
            self.mount(uses, self.authority.issue(uses, uses=uses))
            wait_until(lambda: lacks in member.client().info("tls")["eir_tls_reload_error"])
            self.assertEqual(serial_shown(member), first)
        wait_until(lambda: serial_shown(alone) != first)

    def test_a_key_that_no_handshake_can_use_is_refused(self):
        self.mount("first", self.authority.identity)
        files = (self.folder + "/data/tls.crt", self.folder + "/data/tls.key")
        serving = self.start_encrypted(tls_cert_file=files[0], tls_key_file=files[1],
                                       tls_auto_reload_interval=1)
        calling = self.start_encrypted(tls_client_cert_file=files[0], tls_client_key_file=files[1],
                                       tls_auto_reload_interval=1)
        first = serial_shown(serving)
        self.authority.algorithm = ["ec", "-pkeyopt", "ec_paramgen_curve:secp256k1"]
        odd = self.authority.issue("odd")
        self.mount("odd", odd)
        for server, role in (serving, "server"), (calling, "client"):
            wait_until(lambda: "trial handshake as a " + role
                       in server.client().info("tls")["eir_tls_reload_error"])
        self.assertEqual(serial_shown(serving), first)
        self.assertEqual(serving.client().ask("CONFIG", "SET", "tls-cert-file", odd[0],
                                              "tls-key-file", odd[1]).code, "ERR")

    def test_the_oldest_version_is_the_machines_unless_one_is_named(self):
        with open(self.folder + "/openssl.cnf", "w", encoding="ascii") as file:
            file.write("openssl_conf = a\n[a]\nssl_conf = b\n[b]\nsystem_default = c\n"
                       "[c]\nMinProtocol = TLSv1.3\n")
        server = self.start_encrypted(environment={"OPENSSL_CONF": file.name})
        old = self.authority.context()
        old.maximum_version = ssl.TLSVersion.TLSv1_2
        self.assertFalse(gets_in(server, old))
        server.call("CONFIG", "SET", "tls-protocols", "TLSv1.2 TLSv1.3")
        self.assertTrue(gets_in(server, old))

    def test_only_files_that_fit_are_taken(self):
        ours, pages = self.authority, eirtest.free_port()
        self.mount("first", ours.issue("first", -6000, 1000))
        server = self.start_encrypted(tls_cert_file=self.folder + "/data/tls.crt", http_port=pages,
                                      tls_key_file=self.folder + "/data/tls.key",
                                      http_bind="127.0.0.1", tls_auto_reload_interval=1)
        client, first = server.client(), serial_shown(server)
        self.assertIn("Server TLS certificate %s expires in" % first, server.log())
        self.assertRegex(ask(pages, "/metrics")[1],
                         r'\neir_tls_cert_expires_in_seconds{cert="server"} (9\d\d|1000)\n')
        good = ours.issue("good")
        for why, identity in (("mismatch", (good[0], ours.identity[1])),
                              ("has expired", ours.issue("old", -100, -10)),
                              ("not yet valid", ours.issue("early", 1000, 2000)),
                              ("not trusted", self.new_authority("other").identity)):
            self.mount(why, identity)
            wait_until(lambda: why in client.info("tls")["eir_tls_reload_error"])
            self.assertIn(why, server.log())
            self.assertEqual(serial_shown(server), first)
        self.mount("good", good)
        wait_until(lambda: serial_shown(server) != first)
        info = client.info("tls")
        self.assertEqual((info["tls_server_cert_serial"], info["eir_tls_reload_status"]),
                         (serial_shown(server), "ok"))

    def test_the_same_name_again_reads_the_file(self):
        server = self.start_encrypted(tls_auto_reload_interval=100000)
        first = serial_shown(server)
        server.call("CONFIG", "SET", "tls-cert-file", self.authority.issue("node")[0])
        self.assertNotEqual(serial_shown(server), first)


class Tools(EncryptedCase):
    def run_tool(self, *words, given=b"", status=0):
        done = subprocess.run([str(word) for word in words], input=given, capture_output=True,
                              timeout=120, check=False)
        self.assertEqual(done.returncode, status, done)
        return (done.stdout + done.stderr).decode()

    def test_every_cli_checks_the_server_and_shows_its_certificate(self):
        server, ours = self.start_encrypted(), self.authority.words()
        distrust = ["--cacert", self.new_authority("other").ca]
        for cli in filter(None, (eirtest.eir_cli(), eirtest.peer("valkey-cli"),
                                 shutil.which("redis-cli"))):
            words = [cli, "-p", server.port]
            self.assertEqual(self.run_tool(*words, *ours, "--sni", "x", "PING"), "PONG\n")
            self.assertIn("SSL_connect failed: certificate verify failed",
                          self.run_tool(*words, *ours, *distrust, "PING", status=1))
            self.assertIn("PONG", self.run_tool(*words, *ours, *distrust, "--insecure", "PING"))
            self.run_tool(*words, *ours[:3], "PING", status=1)

    def test_modes_of_the_cli_that_move_much(self):
        server = self.start_encrypted(repl_diskless_sync_delay=0)
        cli = [eirtest.eir_cli(), "-u", "valkeys://127.0.0.1:%d" % server.port,
               *self.authority.words()[1:]]
        given = b"".join(encode("SET", at, "x" * 500) + encode("GET", at) for at in range(20000))
        self.assertIn("errors: 0, replies: 40000", self.run_tool(*cli, "--pipe", given=given))
        self.run_tool(*cli, "--rdb", self.folder + "/copy.rdb")
        self.assertIn("20000 keys", self.run_tool(eirtest.eir_check(), self.folder + "/copy.rdb"))

    def test_the_benchmark(self):
        server = self.start_encrypted()
        for more in (["-P", 10], ["-k", 0]):
            self.run_tool(eirtest.eir_benchmark(), "-p", server.port, *self.authority.words(), "-n",
                          100, "-c", 5, *more, "INCR", "n")
        self.assertEqual(server.call("GET", "n"), b"200")


class Library(eirtest.TestCase):
    def test_openssl_is_loaded_when_tls_is_first_configured(self):
        server = self.start_server()
        maps = pathlib.Path("/proc/%d/maps" % server.process.pid)
        self.assertNotIn("libcrypto", maps.read_text())
        options = Authority(server.folder + "/tls").options()
        server.call("CONFIG", "SET", "tls-port", eirtest.free_port(), *(
            word for name, value in options.items() for word in (name.replace("_", "-"), value)))
        self.assertIn("libcrypto", maps.read_text())


if __name__ == "__main__":
    eirtest.main()
