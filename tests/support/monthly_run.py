"""The community of `sepa_office` with a mail server and a place for backups, and its watcher."""

from contextlib import contextmanager
from dataclasses import replace
from datetime import date, datetime, time
from email import message_from_bytes, policy
from shutil import copytree
from threading import Thread
from zoneinfo import ZoneInfo

from lxml import etree
from tests.support.community_folder import set_email
from tests.support.mail_server import MailServer
from tests.support.sepa_office import build_office, configure

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.office.billing.run_watcher import RunWatcher
from gridpact.community.actions.backups.schedule import Schedule, save_schedule
from gridpact.community.actions.types import Session
from gridpact.community.billing.issue_log import issued_documents
from gridpact.community.office import KEY, Office
from gridpact.node.signer.keyfile import unlock

JUNE, JULY = "2026-06", "2026-07"
JULY_3, AUGUST_3 = date(2026, 7, 3), date(2026, 8, 3)
ADDRESS, TREASURER = "https://sonnfeld.example", "kasse@example.org"
MEMBERS = ["m1@example.org", "m2@example.org", "m3@example.org"]
NUMBERS = ["2026-0001", "2026-0002", "2026-0003"]


def build_community(parent):
    folder = build_office(parent).folder
    for address in MEMBERS:
        set_email(folder, address.partition("@")[0], address)
    return folder


def copy_community(original, parent, server, **settings):
    folder = copytree(original, parent / "c")
    save_schedule(folder, Schedule(str(parent / "backups")))
    mail = {"server": '"127.0.0.1"', "port": server.server_address[1], "email": f'"{TREASURER}"'}
    configure(Office.open(folder), **{"language": '"en"'} | mail | settings)
    return folder


@contextmanager
def serve_mail():
    with MailServer() as server:
        Thread(target=server.serve_forever, args=(0.01,), daemon=True).start()
        yield server
        server.shutdown()


def noon(day):
    return datetime.combine(day, time(12), ZoneInfo("Europe/Vienna"))


def open_session(folder, day=JULY_3):
    return Session(Office.open(folder), day, noon(day), lambda: unlock(folder / KEY))


def poll(folder, now, *, can_write=True):
    """Let a server that has just started do its background work once."""
    site = open_site(folder, unlock(folder / KEY) if can_write else None)
    try:
        RunWatcher(replace(site, now_s=lambda: int(now.timestamp())), ADDRESS).poll()
    finally:
        site.accounts.close()


def list_mails(server, to=None):
    mails = [message_from_bytes(data, policy=policy.default) for data in server.taken]
    return [mail for mail in mails if to is None or mail["to"].addresses[0].addr_spec == to]


def list_invoiced_addresses(server):
    addresses = (mail["to"].addresses[0].addr_spec for mail in list_mails(server))
    return sorted(address for address in addresses if address in MEMBERS)


def list_numbers(folder):
    return sorted(item.document.number for item in issued_documents(Office.open(folder)))


def list_amounts(folder, kind="collection"):
    """Return the amounts in all SEPA files of a kind, as a bank would execute them."""
    roots = (etree.parse(path) for path in sorted(folder.glob(f"*/*-{kind}*.xml")))
    return [amount.text for root in roots for amount in root.iterfind(".//{*}InstdAmt")]
