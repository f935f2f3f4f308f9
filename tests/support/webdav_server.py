"""Debian's Apache as a WebDAV server on a loopback port, with its own configuration and disk."""

import os
import pwd
import shutil
import signal
import subprocess
import tempfile
from base64 import b64encode
from contextlib import ExitStack, contextmanager
from hashlib import sha1
from pathlib import Path

import pytest
from tests.support.daemons import HOST, find_free_port, run_daemon

from gridpact.community.backups.targets.types import parse_target

USER, PASSWORD = "kasse", 'nur-für-den:"Test"'
MODULES = (
    *("mpm_event", "alias", "auth_basic", "authn_core", "authn_file"),
    *("authz_core", "authz_user", "dav", "dav_fs"),
)
CONFIGURATION = """
ServerName {host}
Listen {host}:{port}
PidFile {root}/pid
DefaultRuntimeDir {root}
ErrorLog {root}/errors.log
CustomLog {root}/requests.log "%I"
DocumentRoot {root}/disk
DavLockDB {root}/locks
Redirect /moved /dav
<Location /dav>
  Dav On
  AuthType Basic
  AuthName copies
  AuthUserFile {root}/passwords
  Require valid-user
</Location>
"""


class WebDavServer:
    """A server with WebDAV under /dav, a redirect under /moved, and plain HTTP elsewhere."""

    def __init__(self, root, cleanup):
        self._program = shutil.which("apache2", path=f"{os.environ['PATH']}:/usr/sbin")
        if self._program is None:
            pytest.skip("apache2-bin is missing; install it")
        # Apache refuses to handle requests as root.
        owner = pwd.getpwuid(os.getuid()) if os.getuid() else pwd.getpwnam("nobody")
        self._account = {} if os.getuid() else {"user": owner.pw_uid, "group": owner.pw_gid}
        self._root, self._port, self._cleanup = root, find_free_port(), cleanup
        self._namespace, self.disk = [], root / "disk"
        (self.disk / "dav").mkdir(parents=True)
        for path in (root, self.disk, self.disk / "dav"):
            os.chown(path, owner.pw_uid, owner.pw_gid)
        digest = b64encode(sha1(PASSWORD.encode(), usedforsecurity=False).digest()).decode()
        (root / "passwords").write_text(f"{USER}:{{SHA}}{digest}\n")
        lines = [f"LoadModule {n}_module /usr/lib/apache2/modules/mod_{n}.so" for n in MODULES]
        lines.append(CONFIGURATION.format(root=root, host=HOST, port=self._port))
        (root / "apache.conf").write_text("\n".join(lines))
        for name in ("passwords", "apache.conf"):
            (root / name).chmod(0o644)

    def mount_disk(self):
        """Give the server a tmpfs in a namespace of its own, which needs no privileges."""
        script = "mount -t tmpfs -o size=64m tmpfs disk && mkdir disk/dav && echo && exec cat"
        command = ["unshare", "--map-root-user", "--mount", "sh", "-c", script]
        pipes = {"stdin": subprocess.PIPE, "stdout": subprocess.PIPE}
        holder = subprocess.Popen(command, cwd=self._root, **pipes, **self._account)
        self._cleanup.enter_context(holder)
        if not holder.stdout.readline():
            pytest.skip("mounting a tmpfs needs unprivileged user namespaces")
        options = "--user", "--mount", "--preserve-credentials"
        self._namespace = ["nsenter", f"--target={holder.pid}", *options]
        self.disk = Path(f"/proc/{holder.pid}/root{self.disk}")

    def set_free_space(self, free_bytes):
        """Resize the disk of `mount_disk`."""
        size = shutil.disk_usage(self.disk).used + free_bytes
        command = ["mount", "--options-mode=ignore", f"-oremount,size={size}", self._root / "disk"]
        subprocess.run([*self._namespace, *command], check=True, **self._account)

    def start(self):
        # With -X there is only one process, so that a signal reaches all of the server.
        command = [self._program, "-X", "-f", self._root / "apache.conf"]
        if self._namespace:  # Its owner is root in there, so Apache gets another user.
            command = [*self._namespace, "unshare", "--map-user=1", "--map-group=1", *command]
        daemon = run_daemon(command, self._port, cwd=self._root, **self._account)
        self._process = self._cleanup.enter_context(daemon)
        self._cleanup.callback(self._process.kill)  # A paused process ignores other signals.

    def kill(self):
        self._process.kill()
        self._process.wait()

    def pause(self):
        """Leave connections open, and answer none until `resume`."""
        self._process.send_signal(signal.SIGSTOP)
        os.waitid(os.P_PID, self._process.pid, os.WSTOPPED)

    def resume(self):
        self._process.send_signal(signal.SIGCONT)

    def make_target(self, path="dav/copies", password=PASSWORD):
        return parse_target(f"http://{USER}@{HOST}:{self._port}/{path}", password=password)

    def count_received_bytes(self):
        """Return the size of all logged requests, with their headers."""
        return sum(map(int, (self._root / "requests.log").read_text().split()))


@contextmanager
def run_webdav_server(*, has_own_disk=False):
    # Apache's user must be able to enter the folder, which pytest's folders do not allow.
    with tempfile.TemporaryDirectory(prefix="webdav-") as root, ExitStack() as cleanup:
        server = WebDavServer(Path(root), cleanup)
        if has_own_disk:
            server.mount_disk()
        server.start()
        yield server
