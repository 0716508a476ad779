"""Certificates for tests, made by the openssl program."""
import os
import ssl
import subprocess
import time

MONTH = 30 * 86400
# The configuration for `openssl ca`. It is the only command that, in every OpenSSL version, can set
# both the start and the end of a certificate's validity to the second.
SETTINGS = """[ca]
default_ca = ours
[ours]
database = index
new_certs_dir = issued
rand_serial = yes
default_md = sha256
unique_subject = no
copy_extensions = copy
policy = policy
x509_extensions = extensions
[policy]
commonName = supplied
[extensions]
subjectKeyIdentifier = hash
"""


def context_of(ca: str, identity: tuple[str, str] | None) -> ssl.SSLContext:
    context = ssl.create_default_context(cafile=ca)
    if identity:
        context.load_cert_chain(*identity)
    return context


class Authority:
    """A CA in its own directory, and one certificate for both nodes and clients."""

    def __init__(self, folder: str, rsa: bool = False) -> None:
        self.folder = folder
        self.algorithm = ["rsa:2048"] if rsa else ["ec", "-pkeyopt", "ec_paramgen_curve:P-256"]
        os.makedirs(os.path.join(folder, "issued"))
        for name, text in (("index", ""), ("settings", SETTINGS)):
            with open(os.path.join(folder, name), "w", encoding="utf-8") as file:
                file.write(text)
        self.ca, _ = self._make("ca", -MONTH, 12 * MONTH, ["-selfsign"],
                                ["basicConstraints=critical,CA:true", "keyUsage=keyCertSign"])
        self.identity = self.issue("node")

    def _make(self, name: str, begins: int, ends: int, signer: list[str],
              extensions: list[str]) -> tuple[str, str]:
        start, end = (time.strftime("%y%m%d%H%M%SZ", time.gmtime(time.time() + seconds))
                      for seconds in (begins, ends))
        request = ["req", "-new", "-newkey", *self.algorithm, "-nodes", "-keyout", name + ".key",
                   "-subj", "/CN=" + name, "-out", "request"]
        for extension in extensions:
            request += ["-addext", extension]
        sign = ["ca", "-batch", "-notext", "-config", "settings", "-keyfile", "ca.key", *signer,
                "-startdate", start, "-enddate", end, "-in", "request", "-out", name + ".crt"]
        for words in (request, sign):
            subprocess.run(["openssl", *words], cwd=self.folder, capture_output=True, check=True)
        path = os.path.join(self.folder, name)
        return path + ".crt", path + ".key"

    def issue(self, name: str, begins: int = -60, ends: int = MONTH,
              uris: tuple[str, ...] = (), uses: str = "",
              hosts: tuple[str, ...] = ()) -> tuple[str, str]:
        """Issues a certificate, and returns its path and that of its key. `begins` and `ends` give
        its period of validity, in seconds from now."""
        names = ["IP:127.0.0.1", "DNS:localhost", *("URI:" + uri for uri in uris),
                 *("DNS:" + host for host in hosts)]
        return self._make(name, begins, ends, ["-cert", "ca.crt"],
                          ["subjectAltName=" + ",".join(names),
                           *(["extendedKeyUsage=" + uses] if uses else [])])

    def context(self) -> ssl.SSLContext:
        return context_of(self.ca, self.identity)

    def options(self) -> dict[str, str]:
        """The TLS options of a server."""
        return {"tls-cert-file": self.identity[0], "tls-key-file": self.identity[1],
                "tls-ca-cert-file": self.ca}

    def words(self) -> list[str]:
        """The TLS arguments of eir-cli and the other tools."""
        return ["--tls", "--cacert", self.ca, "--cert", self.identity[0], "--key", self.identity[1]]
