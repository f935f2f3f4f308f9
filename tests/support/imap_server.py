"""Debian's Dovecot on a loopback port, with its own configuration, certificate and mailboxes."""

import grp
import os
import pwd
import shutil
import socket
import ssl
import subprocess
import tempfile
import time
from contextlib import contextmanager, suppress
from datetime import timedelta
from imaplib import IMAP4_SSL
from ipaddress import ip_address
from pathlib import Path

import pytest
from cryptography import x509
from cryptography.hazmat.primitives import hashes, serialization
from cryptography.hazmat.primitives.asymmetric import ec
from tests.support.clock import read_system_time
from tests.support.waiting import HANG_S

from gridpact.node.runtime.ports import free_ports

HOST, PASSWORD = "127.0.0.1", 'nur-für-den-"Test"'
PUBLIC_HOST = "127.0.0.2"
"""A second name in the certificate: a loopback address that the product does not treat as local."""
CONFIGURATION = """
base_dir = {root}/run
state_dir = {root}/state
log_path = {root}/log
protocols = imap
listen = {host}
ssl = required
ssl_cert = <{root}/certificate.pem
ssl_key = <{root}/certificate.pem
auth_failure_delay = 0
default_login_user = {user}
default_internal_user = {user}
default_internal_group = {group}
first_valid_uid = 1
mail_location = maildir:{root}/mail/%u
mail_fsync = never
mailbox_idle_check_interval = 1s
passdb {{
  driver = passwd-file
  args = {root}/passwords
}}
userdb {{
  driver = static
  args = uid={user} gid={group} home={root}/mail/%u
}}
service anvil {{
  chroot =
  unix_listener anvil-auth-penalty {{
    mode = 0
  }}
}}
service imap-login {{
  chroot =
  inet_listener imap {{
    port = 0
  }}
  inet_listener imaps {{
    port = {port}
  }}
}}
"""


class ImapServer:
    """A running server, on which each of the users has `PASSWORD`."""

    def __init__(self, root, users):
        self.root, self.certificate = root, root / "certificate.pem"
        self._program = shutil.which("dovecot", path=f"{os.environ['PATH']}:/usr/sbin")
        if self._program is None or not Path("/usr/lib/dovecot/imap").exists():
            pytest.skip("dovecot-imapd is missing; install it")
        # Dovecot refuses to handle logins and mail as root.
        account = pwd.getpwuid(os.getuid()) if os.getuid() else pwd.getpwnam("nobody")
        (self.port,) = free_ports(HOST, 1)
        root.chmod(0o755)
        (root / "mail").mkdir()
        os.chown(root / "mail", account.pw_uid, account.pw_gid)
        lines = (f"{user}:{{PLAIN}}{PASSWORD}\n" for user in users)
        (root / "passwords").write_text("".join(lines), "utf-8")
        (root / "passwords").chmod(0o644)
        self.certificate.write_bytes(make_certificate())
        names = {"user": account.pw_name, "group": grp.getgrgid(account.pw_gid).gr_name}
        text = CONFIGURATION.format(root=root, host=HOST, port=self.port, **names)
        if subprocess.check_output([self._program, "--version"]) >= b"2.4":
            pytest.skip("this configuration is written for Dovecot 2.3")
        (root / "dovecot.conf").write_text(text)

    def start(self):
        self._process = subprocess.Popen([self._program, "-F", "-c", self.root / "dovecot.conf"])
        deadline_s = time.monotonic() + HANG_S
        while self._process.poll() is None and time.monotonic() < deadline_s:
            with suppress(ConnectionRefusedError), socket.create_connection((HOST, self.port)):
                return
            with suppress(subprocess.TimeoutExpired):
                self._process.wait(0.02)
        pytest.fail("Dovecot has not started.")

    def stop(self):
        self._process.terminate()
        self._process.wait(HANG_S)

    @contextmanager
    def sign_in(self, user):
        context = ssl.create_default_context(cafile=self.certificate)
        with IMAP4_SSL(HOST, self.port, ssl_context=context, timeout=HANG_S) as client:
            client.socket().setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            client.authenticate("PLAIN", lambda _: f"\0{user}\0{PASSWORD}".encode())
            yield client

    @contextmanager
    def watch(self, user):
        """Yield a function that returns when the server reports news in a user's inbox (IDLE)."""
        deadline_s = time.monotonic() + HANG_S
        with self.sign_in(user) as client:

            def wait_for_change():
                assert time.monotonic() < deadline_s, f"The mail for {user} has not come."
                assert client.readline()

            client.select()
            client.send(b"idle IDLE\r\n")
            try:
                yield wait_for_change
            finally:
                client.send(b"DONE\r\n")
                while not client.readline().startswith(b"idle "):
                    assert time.monotonic() < deadline_s + HANG_S

    def deliver(self, user, mails, folder="INBOX"):
        with self.sign_in(user) as client:
            client.create(folder)
            for mail in mails:
                assert client.append(folder, None, None, mail)[0] == "OK"


@contextmanager
def run_imap_server(*users):
    # Dovecot's own user must be able to enter the folder, which pytest's folders do not allow.
    with tempfile.TemporaryDirectory(prefix="imap-", ignore_cleanup_errors=True) as root:
        server = ImapServer(Path(root), users)
        server.start()
        try:
            yield server
        finally:
            server.stop()


def make_certificate():
    key, now = ec.generate_private_key(ec.SECP256R1()), read_system_time()
    name = x509.Name([x509.NameAttribute(x509.NameOID.COMMON_NAME, "IMAP server of a test")])
    builder = x509.CertificateBuilder(name, name, key.public_key(), 1)
    builder = builder.not_valid_before(now - timedelta(1)).not_valid_after(now + timedelta(1))
    address = x509.SubjectAlternativeName(
        [x509.IPAddress(ip_address(host)) for host in (HOST, PUBLIC_HOST)]
    )
    certificate = builder.add_extension(address, critical=False).sign(key, hashes.SHA256())
    pem = serialization.Encoding.PEM
    secret = key.private_bytes(pem, serialization.PrivateFormat.PKCS8, serialization.NoEncryption())
    return secret + certificate.public_bytes(pem)
