"""A small SMTP server on the loopback address, which keeps the messages that it takes."""

import base64
import ssl
from collections.abc import Callable
from socketserver import StreamRequestHandler, ThreadingTCPServer

USER, PASSWORD = "kasse", "geheim"
DENIED = "554 5.7.1 Relay access denied"


class MailServer(ThreadingTCPServer):
    """An SMTP server that rejects the sender `stranger` and the recipient `nobody`."""

    allow_reuse_address = daemon_threads = True

    def __init__(self, tls: ssl.SSLContext | None = None) -> None:
        super().__init__(("127.0.0.1", 0), Session)
        self.tls = tls
        self.taken: list[bytes] = []
        self.auth, self.password = "250 AUTH PLAIN", PASSWORD
        self.relays = True
        """Whether it takes messages for other servers."""
        self.answers_left = 1000
        """To messages; after them it takes one and hangs up, once."""
        self.connections = 0
        self.interfere: Callable[[str, int], str | None] = lambda *_: None
        """Gets a command (`.` ends a text) and the number of messages taken in this connection.

        It returns a reply that refuses the command, an empty one to hang up, or None.
        """

    def handle_error(self, request: object, client_address: object) -> None:
        """A client that hangs up is the test's business."""


class Session(StreamRequestHandler):
    server: MailServer

    def say(self, text: str) -> None:
        self.wfile.write(text.encode() + b"\r\n")

    def finish(self) -> None:
        super().finish()
        self.request.close()

    def refuse(self, command: str) -> bool:
        reply = self.server.interfere(command, self.count)
        if reply:
            self.say(reply)
        if reply == "" or (reply or "").startswith("421"):
            raise ConnectionAbortedError
        return reply is not None

    def handle(self) -> None:
        self.server.connections += 1
        self.count = 0
        self.refuse("CONNECT")
        self.say("220 here")
        greeted = False
        while line := self.rfile.readline().decode().strip():
            word = line.split()[0].upper()
            if self.refuse(line):
                continue
            if word in {"AUTH", "MAIL", "RCPT", "DATA"} and not greeted:
                self.say("503 Error: send HELO first")
            elif word == "EHLO":
                greeted = True
                encrypted = isinstance(self.request, ssl.SSLSocket)
                offer = self.server.tls is not None and not encrypted
                self.say("250-here\r\n" + "250-STARTTLS\r\n" * offer + self.server.auth)
            elif word == "STARTTLS" and self.server.tls is not None:
                self.say("220 go on")
                greeted = False
                self.request = self.server.tls.wrap_socket(
                    self.request, server_side=True, do_handshake_on_connect=False
                )
                self.request.do_handshake()
                self.setup()
            elif line == "AUTH LOGIN":
                answers = []
                for _ in range(2):
                    self.say("334 go on")
                    answers.append(base64.b64decode(self.rfile.readline()).decode())
                self.say("235 welcome" if answers == [USER, self.server.password] else "535 wrong")
            elif word == "AUTH":
                right = base64.b64encode(f"\0{USER}\0{self.server.password}".encode()).decode()
                self.say("235 welcome" if line.endswith(right) else "535 wrong")
            elif word == "MAIL" and "stranger" in line:
                self.say("530 log in first")
            elif word == "RCPT" and not self.server.relays:
                self.say(DENIED.replace("Relay", f"{line.partition(':')[2]}: Relay"))
            elif word == "RCPT" and "nobody" in line:
                self.say("550 no such person")
            elif word == "DATA":
                self.say("354 go on")
                data = b""
                while (row := self.rfile.readline()) != b".\r\n":
                    data += row
                if self.refuse("."):
                    continue
                self.count += 1
                self.server.taken.append(data)
                self.server.answers_left -= 1
                if self.server.answers_left == -1:
                    return
                self.say("250 taken")
            else:
                self.say("221 bye" if word == "QUIT" else "250 fine")
