"""Every route for every role: who may use it, and that no request ends in a server error.

`routes.txt` lists the routes. Valid paths and the fields of forms come from following the links.
At the small size, the kinds of folder that have the same route divide its users among them.
"""

import re
import shutil
from contextlib import closing, contextmanager
from dataclasses import replace
from datetime import UTC, datetime
from functools import cache
from pathlib import Path
from random import Random
from typing import NamedTuple
from urllib.parse import parse_qsl, quote, urlencode, urljoin, urlsplit

import pytest
from litestar.testing import TestClient
from lxml import html
from structlog.testing import capture_logs
from tests.support import contract_market, sepa_office, trading_invoices
from tests.support.community_folder import KEY, day_file, unlock
from tests.support.searches import cases, search, sized
from tests.support.site_client import connect
from tests.support.small_village import FAULT_PATHS
from tests.support.waiting import HANG_S

from gridpact.apps.sites.folder import open_site
from gridpact.apps.web.credentials import read_tokens
from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.duties import add_duties
from gridpact.apps.web.framework.site import Part
from gridpact.apps.web.setup.app import SetupApp
from gridpact.apps.web.setup.wizard import Wizard
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.actions.payments.bookings import book
from gridpact.community.mail import server as mail_server
from gridpact.community.members.applications import set_accepting, store_application
from gridpact.community.office import LEDGER
from gridpact.community.views.energy.cache import FILE as HISTORY

HOSTS = ["testserver.local"]
NOW = datetime(2026, 8, 20, 10, tzinfo=UTC)
ACCOUNTS = {
    "owner": (Role.MEMBER, "m1"),
    "neighbour": (Role.MEMBER, "m2"),
    "auditor": (Role.AUDITOR, ""),
    "cash-auditor": (Role.CASH_AUDITOR, ""),
    "office": (Role.OPERATOR, ""),
    "treasurer": (Role.OPERATOR, "m1"),
}
GROUPS = {
    "everyone": ("visitor", "token", "reporting-token", "link", *ACCOUNTS),
    "signed-in": tuple(ACCOUNTS),
    "members": ("owner", "neighbour"),
}
MARKUP = "<x-markup>"
# No value is an absolute path, because the form for backups would create that folder.
BAD_VALUES = (
    *("", " ", "0", "-1", "9" * 12, "9" * 30, "1e400", "NaN", "²", "x" * 5000, "m99", MARKUP),
    *("0000", "0001", "9999", "0001-01", "9999-12", "9999-Q4", "2026-13", "2026-9999"),
    *("0000-01-01", "0001-01-01", "9999-12-31", "2026-02-30", "9999-12.csv", "0001.csv"),
    *("a\0b", "a\r\nb", "../x", "..\\x", "http://[", "'\"%{x}", "\N{SUN WITH FACE}ü"),
)
FILE_FIELDS = ("files", "logo", "archive")
JSON = {"content-type": "application/json"}
DEEP_JSON = b'{"keys":' + b"[" * 100_000


class Route(NamedTuple):
    method: str
    pattern: str
    """The path, with `*` for each parameter."""


class Request(NamedTuple):
    path: str
    query: dict[str, str]
    fields: dict[str, str]


@cache
def compile_pattern(pattern):
    return re.compile(pattern.replace("*", "[^/]+"))


def read_table(kind):
    """Return the permitted users of each route of a kind of folder, and all kinds that have it."""
    table, route_kinds = {}, {}
    for line in Path(__file__).with_name("routes.txt").read_text("utf-8").splitlines():
        if line and not line.startswith("#"):
            methods, pattern, kinds, *names = line.split()
            users = [user for name in names for user in GROUPS.get(name, [name])]
            # The treasurer is the owner and the office with one login.
            if {"owner", "office"} & set(users) and "treasurer" not in users:
                users.append("treasurer")
            for route in (Route(method, pattern) for method in methods.split(",")):
                is_in_contracts = route != Route("POST", "/me/contracts")
                all_kinds = kinds.replace("S", "SC") if is_in_contracts else kinds
                if kind in all_kinds:
                    table[route], route_kinds[route] = users, all_kinds
    return table, route_kinds


class Server:
    """A served folder, its users, and the requests that its pages offer."""

    def __init__(self, kind, folder, client, app, credentials):
        self.kind, self.folder, self.client, self.app = kind, folder, client, app
        self.table, self.route_kinds = read_table(kind)
        self.site, self.credentials = app.state.get("site"), credentials
        self.offered: dict[Route, Request] = {}
        self.failures: list[str] = []

    def list_users(self, route):
        return [user for user in self.table[route] if user in self.credentials]

    def select_share(self, route, items):
        """Return this kind's share of a route's users or requests; each is in some kind's share."""
        kinds = self.route_kinds[route]
        first = (kinds.index(self.kind) + len(route.pattern)) % len(kinds)
        return sized(items[first :: len(kinds)], items)

    def send(self, user, method, url, headers=None, **body):
        """Send a request, wait for its job, and record server errors and unescaped markup."""
        self.client.cookies.clear()
        headers = self.credentials[user] | (headers or {})
        with capture_logs() as logs:
            response = self.client.request(
                method, url, headers=headers, follow_redirects=False, **body
            )
        label = f"{user} {method} {url:.200} {body!r:.600}"
        if response.status_code == 500:
            self.failures.append(f"{label}: {repr(logs)[-700:]}")
        if "html" in response.headers.get("content-type", "") and MARKUP in response.text:
            self.failures.append(f"{label}: markup is not escaped")
        if self.site is not None and method == "POST":
            self.site.folder.audits.wait(HANG_S)
            community = self.site.folder.community
            while job := community and community.jobs.running:
                assert job.ended.wait(HANG_S)
            if user in self.table.get(Route(method, url.partition("?")[0]), ()) and (
                "sign-out" in url or "/token" in url
            ):
                self.credentials = sign_in_everyone(self.site)
        return response

    def find_route(self, method, path):
        path = re.sub("^/manual/.*", "/manual/page", path)  # its parameter contains slashes
        matches = (
            route
            for route in self.table
            if route.method == method and compile_pattern(route.pattern).fullmatch(path)
        )
        return min(matches, key=lambda route: route.pattern.count("*"), default=None)

    def crawl(self, user, *urls):
        """Open one page of each route that the links reach, and note its forms."""
        pending, opened = list(urls), set()
        for url in pending:
            route = self._note("GET", url, {})
            if route in opened or user not in self.table[route] or "/language/" in url:
                continue
            opened.add(route)
            if re.search(r"\.(pdf|png|zip|xlsx)$", urlsplit(url).path):
                continue
            response = self.send(user, "GET", url)
            if response.status_code == 404:
                self.failures.append(f"{user}: the link to {url} is dead")
            if response.has_redirect_location:
                pending.append(response.headers["location"])
            elif "html" in response.headers["content-type"]:
                page = html.fromstring(response.text)
                pending += [
                    urljoin(url, link) for link in page.xpath("//a/@href[not(contains(.,':'))]")
                ]
                for form in page.forms:
                    names = form.xpath(".//*[@name][not(@type='file')]/@name")
                    fields = dict.fromkeys(names, "") | dict(form.form_values())
                    self._note(form.method, urljoin(url, form.action), fields)
                    for button in form.xpath(".//*[@formaction]"):
                        method = button.get("formmethod", form.method).upper()
                        self._note(method, urljoin(url, button.get("formaction")), fields)

    def _note(self, method, url, fields):
        parts = urlsplit(url)
        route = self.find_route(method, parts.path)
        assert route, f"A page offers {method} {url}, which is no route."
        known = self.offered.setdefault(route, Request(parts.path, {}, {}))
        known.query.update(dict(parse_qsl(parts.query)) | known.query)
        values = known.query if method == "GET" else known.fields
        values.update(fields | values)
        return route

    def get_example(self, route):
        """Return a request that a page offers, or else one with made-up parameters."""
        path = route.pattern.replace("/members/*", "/members/m1").replace("*", "1")
        return self.offered.get(route) or Request(path, {}, {})

    def read_files(self):
        if self.site is not None:  # A visit may have started the daily audit.
            self.site.folder.audits.wait(HANG_S)
        # Readers write to the history, which is a cache, and to SQLite's shared memory.
        paths = (path for path in self.folder.rglob("*") if path.is_file())
        return {
            path: path.read_bytes()
            for path in paths
            if not path.name.startswith(HISTORY) and not path.name.endswith("-shm")
        }


def sign_in_everyone(site):
    """Return the headers with which each user sends requests."""
    accounts, credentials = site.accounts, {"visitor": {}}
    for user, (role, member) in ACCOUNTS.items():
        account = accounts.guest(f"{user} {MARKUP}", role, member)
        session = accounts.begin_session(account, site.now_s())
        credentials[user] = {"cookie": f"session={session}"}
        if user == "neighbour":
            token = read_tokens.create_token(accounts, account, site.now_s(), may_report=True)
            credentials["reporting-token"] = {"authorization": f"Bearer {token}"}
        if user == "owner":
            token = read_tokens.create_token(accounts, account, site.now_s())
            credentials["token"] = {
                "authorization": f"Bearer {token}",
                "cookie": f"session={token}",
            }
    return credentials


@contextmanager
def serve_site(kind, folder):
    site = add_duties(open_site(folder, None if kind == "V" else unlock(folder / KEY)))
    # Without background work, only requests change the folder.
    node = site.folder.node
    parts = [part._replace(running=None) for part in site.parts] + [Part([], node and node.running)]
    site = replace(site, parts=parts, now_s=lambda: int(NOW.timestamp()))
    with closing(site.accounts), connect(site) as client:
        yield Server(kind, folder, client, client.app, sign_in_everyone(site))


def crawl_site(server):
    server.crawl("owner", "/me", "/", "/api")
    server.crawl("visitor", "/sign-in")
    server.crawl("auditor", "/record")
    if server.site.folder.has_contracts:
        server.crawl("neighbour", "/me/contracts")
        server.crawl("office", "/office/members/m1", "/office")
    elif server.site.folder.community is not None:
        server.crawl("office", "/office/members/m1", "/office", *upload_files(server))
    assert not server.failures, "\n".join(server.failures)


def write_statement(parent, amount):
    path = parent / "bank.csv"
    rows = [f"10.07.2026;{text};{amount};EUR" for text in (MARKUP, "2026-0003")]
    path.write_text("\n".join(["Buchungsdatum;Text;Betrag;Währung", *rows]), "utf-8")
    return path


def upload_files(server):
    """Return the addresses of the previews of each kind of upload."""
    parent = server.folder.parent
    (parent / "members.csv").write_text(sepa_office.TABLE, "utf-8")
    files = {
        "/office/members": parent / "members.csv",
        "/office/readings": day_file(parent, NOW.date().replace(month=7, day=1), sun=3, ben=True),
        "/office/payments/statements": write_statement(parent, "0,20"),
    }
    responses = (
        server.send("office", "POST", url, files={"files": (path.name, path.read_bytes())})
        for url, path in files.items()
    )
    previews = [response.headers["location"] for response in responses]
    return [*previews, f"{previews[1]}/mapping"]


@contextmanager
def serve_wizard(parent):
    wizard = Wizard(parent / "new", b"a passphrase")
    wizard.folder.mkdir()
    # The folder is not empty, so the wizard never ends.
    (wizard.folder / "notes.txt").touch()
    app = SetupApp(wizard, HOSTS, pytest.fail)
    credentials = {"visitor": {"cookie": "setup=x"}, "link": {"cookie": f"setup={wizard.secret}"}}
    with TestClient(app) as client:
        server = Server("W", parent, client, app._current, credentials)
        wizard.values |= {"name": MARKUP, "password": "x" * 10, "password_again": "x" * 10}
        server.crawl("link", "/setup/review")
        yield server


@pytest.fixture(scope="module")
def sharing_folder(tmp_path_factory):
    table = sepa_office.TABLE.replace("Ben Kern", MARKUP).replace("M-3;11.01.2026", ";")
    office = sepa_office.build_office(tmp_path_factory.mktemp("sharing"), table)
    sepa_office.close_month(office, 6)
    sepa_office.Run(office, 7, 10)
    book(
        office,
        [write_statement(office.folder.parent, "0,10")],
        unlock(office.folder / KEY),
        NOW.date(),
    )
    set_accepting(office.folder, is_on=True)
    applicant = {"name": MARKUP, "email": "eva@example.org", "point-0": "AT9"}
    store_application(office.folder, applicant | {"direction-0": "consumption"}, "", NOW)
    return office.folder


@pytest.fixture(scope="module")
def contracts_folder(tmp_path_factory):
    """The owner (m1) buys from the neighbour (m2), and has an invoice."""
    header, rosa, ada, *others = contract_market.TABLE.replace("Rosa", MARKUP).splitlines()
    table = "\n".join([header, ada, rosa, *others])
    office = contract_market.new_market(tmp_path_factory.mktemp("contracts"), table)
    june = NOW.date().replace(month=6, day=1)
    contract_market.sign_contract(office, "Ada", 25, 10, seller="m2", today=june, first_day=june)
    contract_market.import_days(office, june)
    close(office, "2026-06", unlock(office.folder / KEY), NOW.date())
    return office.folder


@pytest.fixture(scope="module")
def trading_folder(tmp_path_factory):
    return trading_invoices.start(tmp_path_factory.mktemp("trading"))


@pytest.fixture(scope="module")
def invoiced_folder(tmp_path_factory):
    return trading_invoices.invoice_november(tmp_path_factory.mktemp("invoiced"))


@contextmanager
def serve(kind, request, parent, *, is_thorough=False):
    """Serve a copy of a kind of folder. Only a thorough one is invoiced and crawled."""

    def refuse(*_, **__):
        raise ConnectionRefusedError

    if kind != "W":
        trading = "invoiced_folder" if is_thorough else "trading_folder"
        source = request.getfixturevalue(
            {"S": "sharing_folder", "C": "contracts_folder"}.get(kind, trading)
        )
        part = LEDGER if kind == "V" else ""
        shutil.copytree(source / part, parent / "c" / part)
    with (
        pytest.MonkeyPatch.context() as patch,
        serve_wizard(parent) if kind == "W" else serve_site(kind, parent / "c") as server,
    ):
        # The forms may store any text as the mail server.
        patch.setattr(mail_server, "SMTP", refuse)
        patch.setattr(mail_server, "SMTP_SSL", refuse)
        patch.setattr("gridpact.community.mail.mailbox.imap.IMAP4_SSL", refuse)
        if is_thorough and kind != "W":
            crawl_site(server)
        yield server


@pytest.fixture(scope="module", params="STVW")
def server(request, tmp_path_factory):
    with serve(request.param, request, tmp_path_factory.mktemp("access")) as served:
        yield served


def is_denied(response):
    location = response.headers.get("location", "")
    return response.status_code in {401, 403} or location.startswith("/sign-in?")


def send_bad_request(server, route, rng):
    """Send the example of a route with one bad value, or with that value in all fields."""
    example, value = server.get_example(route), rng.choice(BAD_VALUES)
    segments, query, fields = example.path.split("/"), dict(example.query), dict(example.fields)
    stars = [index for index, part in enumerate(route.pattern.split("/")) if part == "*"]
    places = [(segments, index) for index in stars]
    places += [(values, name) for values in (query, fields) for name in values]
    if not places:
        return
    values, name = rng.choice(places)
    if values is segments:
        segments[name] = quote(value, safe="")
    elif (chance := rng.random()) < 0.1:
        del values[name]
    else:
        values.update(dict.fromkeys(values if chance < 0.3 else [name], value))
    user, url = rng.choice(server.list_users(route)), f"{'/'.join(segments)}?{urlencode(query)}"
    headers = {"accept-language": rng.choice(["de", "en"])}
    # A long value in every field would exceed the longest address that the client sends.
    server.send(user, route.method, url[:60_000], headers, data=fields or None)


def check_denied_requests(server):
    before, admitted = server.read_files(), []
    for route, users in server.table.items():
        path, query, fields = server.get_example(route)
        others = sorted(server.credentials.keys() - users)
        for user in server.select_share(route, others) if path.startswith("/office") else others:
            response = server.send(user, route.method, path, params=query, data=fields or None)
            # A member does not learn whether another member's document exists.
            is_hidden = (user, response.status_code) == ("neighbour", 404) and "owner" in users
            if not is_denied(response) and not is_hidden:
                admitted.append((user, route, response.status_code))
    assert not admitted
    assert server.read_files() == before


def check_cash_audit(server):
    """Read the books, which changes no file and offers nothing that the role cannot use."""
    before, offered = server.read_files(), set()
    for route, users in server.table.items():
        if route.method == "GET" and "cash-auditor" in users and "neighbour" not in users:
            path, query, _ = server.get_example(route)
            response = server.send("cash-auditor", "GET", path, params=query)
            if "html" in response.headers.get("content-type", ""):
                page = html.fromstring(response.text)
                links = page.xpath("//a/@href[not(contains(.,':'))]")
                offered |= {("GET", urljoin(path, link)) for link in links}
                offered |= {(form.method, urljoin(path, form.action)) for form in page.forms}
                assert not page.xpath("//*[@form] | //main//button[not(ancestor::form or @type)]")
    routes = {server.find_route(method, urlsplit(url).path) for method, url in offered}
    assert [route for route in routes if "cash-auditor" not in server.table[route]] == []
    assert Route("GET", "/office/payments/entries") in routes
    assert server.read_files() == before


def check_permitted_requests(server):
    """Send each route an empty request as each of its users, and then malformed ones."""
    rng = Random(0)
    for route in sorted(server.table):  # GET first, because POST may remove what a path names
        (path, _, fields), users = server.get_example(route), server.list_users(route)
        for user in server.select_share(route, users) or users[:1]:
            response = server.send(user, route.method, path)
            assert not is_denied(response), (user, route)
            if "owner" in users and "neighbour" not in users:
                assert response.status_code == 200
        send_bad_request(server, route, rng)
        if route.method == "POST":
            # Files take the place of text, and text takes the place of files.
            bodies = [
                {"files": dict.fromkeys([*fields, "files"], b"\xff")},
                {"data": dict.fromkeys(FILE_FIELDS, "x")},
            ]
            if not path.startswith("/office"):
                bodies.append({"headers": JSON, "content": DEEP_JSON})
            for body in server.select_share(route, bodies):
                server.send(users[0], "POST", path, **body)
    assert not server.failures, "\n".join(server.failures)


def test_the_table_lists_every_route(server):
    routes = {
        Route(method, re.sub(r"{\w+}", "*", route.path_format))
        for route in server.app.routes
        for method in route.methods - {"OPTIONS"}
        # Litestar always adds routes for the API's public description.
        if not route.path.startswith("/unused")
    }
    assert routes == set(server.table)


def test_the_table_lists_every_route_of_an_organisers_market(tmp_path):
    with serve_site("C", contract_market.new_market(tmp_path).folder) as server:
        test_the_table_lists_every_route(server)


def test_a_real_community_has_no_guests(server):
    for url in ("/demo/office", "/demo/auditor", "/homes/m1", *FAULT_PATHS):
        assert server.send("visitor", "POST", url).status_code == 404
    for url in ("/demo", "/api/homes/m1/meter"):
        assert server.send("visitor", "GET", url).status_code == 404


@pytest.mark.parametrize("address", ["http://[", "//a.example", "/\\a.example", "/\t/a.example"])
def test_addresses_in_requests_lead_only_to_this_server(server, address):
    response = server.send("visitor", "GET", "/language/de", params={"back": address})
    assert response.headers["location"] in {"/", "/%09/a.example"}
    response = server.send("visitor", "GET", "/no/such/page", {"referer": address})
    assert response.status_code == 404
    assert not re.search(r'href="(http|/\s*[/\\])', response.text)


@pytest.mark.parametrize("host", ["a.example", "[", "[:::]", "[abc]:1"])
def test_other_hosts_are_rejected(server, host):
    assert server.send("visitor", "GET", "/", {"host": host}).status_code in {400, 403}


@search
@pytest.mark.parametrize("kind", "STVWC")
def test_denied_requests_change_nothing_and_permitted_ones_cause_no_server_error(
    kind, request, tmp_path
):
    with serve(kind, request, tmp_path, is_thorough=True) as server:
        check_denied_requests(server)
        if kind in "STC":
            check_cash_audit(server)
        check_permitted_requests(server)


@cases("kind", "TW", "SVC")
def test_many_malformed_requests_cause_no_server_error(kind, request, tmp_path):
    rng = Random(1)
    with serve(kind, request, tmp_path, is_thorough=True) as server:
        # The pages come last, and so must also show whatever the forms have accepted.
        for route in sorted(server.table, reverse=True):
            example = server.get_example(route)
            inputs = len(example.query) + len(example.fields)
            for _ in range(sized(1 + inputs // 4, 4 + inputs)):
                send_bad_request(server, route, rng)
        assert not server.failures, "\n".join(server.failures)
