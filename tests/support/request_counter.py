"""A TCP relay in front of a web server, which counts the HTTP requests by route."""

import re
import select
import socket
import socketserver
import threading
from collections import Counter
from contextlib import contextmanager, suppress

REQUEST_LINE = re.compile(rb"((?:GET|POST|PUT|DELETE) /[^ ?]*)\S* HTTP/1\.1\r\n")


@contextmanager
def serve_in_thread(server):
    """Run a server of the standard library until the block ends, and yield its port."""
    server.daemon_threads = True
    thread = threading.Thread(target=server.serve_forever, args=(0.05,))
    thread.start()
    try:
        yield server.server_address[1]
    finally:
        server.shutdown()
        thread.join()
        server.server_close()


class RequestCounter(socketserver.ThreadingTCPServer):
    """Relays connections to a port on this machine."""

    request_queue_size = 128

    def __init__(self, backend_port):
        super().__init__(("127.0.0.1", 0), socketserver.BaseRequestHandler)
        self._backend_port = backend_port
        self._routes = []

    def count_requests(self):
        """Return the number of requests so far, by method and path."""
        return Counter(self._routes.copy())

    def finish_request(self, request, client_address):
        # Either side may be killed at any moment.
        with suppress(OSError), socket.create_connection(("127.0.0.1", self._backend_port)) as web:
            for end in (request, web):
                end.setsockopt(socket.IPPROTO_TCP, socket.TCP_NODELAY, 1)
            while True:
                source = select.select([request, web], [], [])[0][0]
                if not (data := source.recv(2**16)):
                    return
                # A client waits for each response, so a request starts a chunk.
                if source is request and (line := REQUEST_LINE.match(data)):
                    self._routes.append(line[1].decode())
                (web if source is request else request).sendall(data)
