"""Debian's Exim, Caddy and Mosquitto on loopback ports, each with a configuration of its own."""

import os
import pwd
import shutil
import socket
import subprocess
import time
from contextlib import contextmanager, suppress
from pathlib import Path

import pytest
from tests.support.imap_server import HOST, PUBLIC_HOST
from tests.support.waiting import HANG_S

from gridpact.node.runtime.ports import free_ports, reserve_port

DOMAIN = "sonnfeld.example"
MESSAGES_PER_CONNECTION = 7
"""Exim answers 421 after so many messages, as providers do."""
# There is no router for other domains, so no message can leave the machine.
EXIM = """
primary_hostname = mail.{domain}
exim_user = {uid}
exim_group = {gid}
spool_directory = {root}/spool
log_file_path = {root}/spool/%slog
local_interfaces = {host}.{port}
keep_environment =
tls_advertise_hosts =
deliver_drop_privilege = true
smtp_accept_queue_per_connection = 0
smtp_accept_max_per_connection = {limit}
acl_smtp_rcpt = accept verify = recipient

begin routers
mailboxes:
  driver = accept
  domains = {domain}
  local_parts = {users}
  transport = maildir

begin transports
maildir:
  driver = appendfile
  maildir_format
  directory = {root}/$local_part_data
"""
CADDY_OPTIONS = "admin off\n\tauto_https disable_redirects\n\tocsp_stapling off"
CADDYFILE = Path(__file__).parents[2] / "deploy" / "Caddyfile"


def find_free_port(host=HOST):
    return free_ports(host, 1)[0]


def find_port_pair():
    """Return a free port whose successor is free too, as a candidate for CometBFT needs."""
    while True:
        port = find_free_port()
        if reserve_port(HOST, port + 1):
            return port


@contextmanager
def run_daemon(command, port, host=HOST, **options):
    """Run a program from the moment at which it accepts connections."""
    process = subprocess.Popen(list(map(str, command)), **options)
    try:
        deadline_s = time.monotonic() + HANG_S
        while True:
            assert process.poll() is None, f"{command[0]} has ended."
            assert time.monotonic() < deadline_s, f"{command[0]} has not started."
            with suppress(ConnectionRefusedError), socket.create_connection((host, port)):
                break
            with suppress(subprocess.TimeoutExpired):
                process.wait(0.05)
        yield process
    finally:
        process.terminate()
        process.wait(HANG_S)


def _find_program(name, package):
    return shutil.which(name, path=f"{os.environ['PATH']}:/usr/sbin") or pytest.skip(
        f"{package} is missing; install it"
    )


@contextmanager
def run_smtp_server(imap_server, users):
    """Deliver the users' mail to their mailboxes on an IMAP server, and yield the port."""
    program, port = _find_program("exim4", "exim4-daemon-light"), find_free_port()
    root, path = imap_server.root / "mail", imap_server.root / "exim.conf"
    owner = pwd.getpwuid(root.stat().st_uid)
    values = {"uid": owner.pw_uid, "gid": owner.pw_gid, "users": " : ".join(users)}
    values |= {"domain": DOMAIN, "host": HOST, "limit": MESSAGES_PER_CONNECTION}
    path.write_text(EXIM.format(root=root, port=port, **values))
    path.chmod(0o644)
    account = {} if os.getuid() else {"user": owner.pw_uid, "group": owner.pw_gid}
    with run_daemon([program, "-C", path, "-bdf"], port, cwd=root, **account):
        yield port


@contextmanager
def run_proxy(folder, certificate, backend_port):
    """Run the Caddyfile of `deploy` with a test's certificate, and yield the public address."""
    program, port = _find_program("caddy", "caddy"), find_free_port(PUBLIC_HOST)
    address = f"https://{PUBLIC_HOST}:{port}"
    site = f"\n{address} {{\n\tbind {PUBLIC_HOST}\n\ttls {certificate} {certificate}"
    text = CADDYFILE.read_text("utf-8").replace("\nenergie.example.org {", site)
    text = text.replace("admin unix//var/lib/caddy/admin.sock", CADDY_OPTIONS)
    assert site in text
    assert CADDY_OPTIONS in text
    folder.mkdir()
    (folder / "Caddyfile").write_text(text.replace(":8420", f":{backend_port}"))
    environment = dict.fromkeys(("HOME", "XDG_DATA_HOME", "XDG_CONFIG_HOME"), str(folder))
    with run_daemon([program, "run"], port, PUBLIC_HOST, cwd=folder, env=environment):
        yield address


@contextmanager
def run_broker(folder):
    """Run an MQTT broker that needs no login, and yield its port."""
    program, port = _find_program("mosquitto", "mosquitto"), find_free_port()
    path = folder / "mosquitto.conf"
    path.write_text(f"listener {port} {HOST}\nallow_anonymous true\nuser root\nlog_dest none\n")
    with run_daemon([program, "-c", path], port):
        yield port
