"""A WebDAV server on a loopback port that fails the requests that a test chooses."""

from base64 import b64encode
from contextlib import contextmanager, suppress
from http.server import BaseHTTPRequestHandler, ThreadingHTTPServer
from threading import Lock, Thread

from gridpact.community.backups.targets.types import Target

DROP = 0
"""In place of a status, it closes the connection without an answer."""


class _Handler(BaseHTTPRequestHandler):
    protocol_version, disable_nagle_algorithm = "HTTP/1.1", True

    def handle(self):
        with suppress(OSError):  # Tests kill the client.
            super().handle()

    def respond(self):
        data = self.rfile.read(int(self.headers.get("content-length", 0)))
        with self.server.lock:
            status, body = self.server.answer(self.command, self.path, self.headers, data)
            self.server.log.append((self.command, self.path, status))
        if status == DROP:
            self.close_connection = True
            return
        self.send_response(status)
        if status in {429, 503}:
            self.send_header("retry-after", self.server.retry_after)
        self.send_header("content-length", str(len(body)))
        self.end_headers()
        self.wfile.write(body)

    do_GET = do_PUT = do_DELETE = do_MKCOL = do_PROPFIND = respond  # noqa: N815

    def log_message(self, *_):
        pass


class FaultyServer(ThreadingHTTPServer):
    """`fault(method, path)` may return a status with "before", "during" or "after" its effect."""

    def __init__(self, disk):
        super().__init__(("127.0.0.1", 0), _Handler)
        self.disk, self.lock, self.log, self.trash = disk, Lock(), [], []
        self.password, self.retry_after, self.fault = "first", "1", None

    @property
    def target(self):
        return Target(f"http://127.0.0.1:{self.server_port}", "iris", self.password)

    def answer(self, method, path, headers, data):
        login = b64encode(f"iris:{self.password}".encode()).decode()
        if headers.get("authorization") != f"Basic {login}":
            return 401, b""
        file = self.disk / path.strip("/")
        if not (fault := self.fault and self.fault(method, path)):
            return self._act(method, file, headers, data)
        status, moment = fault
        if moment != "before":
            self._act(method, file, headers, data if moment == "after" else data[: len(data) // 2])
        return status, b""

    def _act(self, method, file, headers, data):
        if method == "PUT":
            file.write_bytes(data)
        elif method == "MKCOL":
            if file.exists():
                return 405, b""
            file.mkdir()
        elif not file.exists():
            return 404, b""
        elif method == "GET":
            return 200, file.read_bytes()
        elif method == "PROPFIND":
            items = (f"<response><href>{p}</href></response>" for p in (file, *file.iterdir()))
            return 207, f'<multistatus xmlns="DAV:">{"".join(items)}</multistatus>'.encode()
        else:
            file.unlink()
            if headers.get("x-nc-skip-trashbin") != "true":
                self.trash.append(file)
        return 200, b""


@contextmanager
def run_faulty_server(disk, tls=None):
    disk.mkdir(exist_ok=True)
    with FaultyServer(disk) as server:
        if tls:
            server.socket = tls.wrap_socket(server.socket, server_side=True)
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        try:
            yield server
        finally:
            server.shutdown()
