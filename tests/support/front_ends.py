"""Three users who carry out the same actions: by commands, on pages, and from Python."""

import json
import re
from contextlib import contextmanager
from html import unescape

from tests.support.questions import AnsweringCommunity
from tests.support.web_forms import read_form
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, ended, send_files, words_of

from gridpact.apps.web.credentials.accounts import Role

SHOWN_AS_STEPS = {
    "no_mail_address": 'data-step="print"',
    "rehearsal": 'data-step="files" data-state=""',
    "correction": '<details id="members"',
    "invoiced_differently": 'action="/office/corrections/answer"',
}
"""The findings that a page shows as a step of the monthly run or in a table, with its markup."""


class Program:
    """Uses `gridpact.Community`. The other users do so for an action that they cannot reach."""

    channel = "python"

    def __init__(self, folder):
        self.folder, self.community = folder, AnsweringCommunity(folder)
        self.steps = []
        """Each action, with the channel that carried it out."""
        self.shown = set()
        """The codes of the findings that the user has seen, with the number of their step."""

    def do(self, action, command=None, page=None, *, exit_code=0, accept=()):
        """Carry out an action, given also as a command's words and as a function of `Pages`."""
        command = command and [*command, *(f"--accept={code}" for code in accept)]
        codes = self.try_own_way(command, page, exit_code)
        channel = "python" if codes is None else self.channel
        if codes is None:
            receipt = self.community.apply(action, self.community.plan(action), accept=accept)
            codes = [finding.code for finding in receipt.findings]
        self.shown |= {(len(self.steps), code) for code in codes}
        self.steps.append((action, channel))

    def try_own_way(self, _command, _page, _exit_code):
        return None


class Commands(Program):
    channel = "command"

    def try_own_way(self, command, _page, exit_code):
        if command is None:
            return None
        name, *arguments = command
        done = call("community", *name.split(), self.folder, *arguments)
        assert done.code == exit_code, done.out + done.err
        if "--json" not in arguments:
            return []
        printed, _ = json.JSONDecoder().raw_decode(done.out[done.out.index("{\n") :])
        return [finding["code"] for finding in printed.get("findings", ())]


class Pages(Program):
    channel = "web"

    def __init__(self, folder, client):
        super().__init__(folder)
        self.client, self._codes = client, []
        self._may_confirm = False

    def do(self, action, command=None, page=None, *, exit_code=0, accept=()):
        """Confirm a page of warnings, but only if the step accepts each of its questions."""
        self._may_confirm = True
        self._accept, self._action = accept, action
        super().do(action, command, page, exit_code=exit_code, accept=accept)
        self._may_confirm = False

    def try_own_way(self, _command, page, _exit_code):
        if page is None:
            return None
        self._codes = []
        page(self)
        return self._codes

    def open(self, path):
        return self._read(self.client.get(path))

    def upload(self, path, file):
        return self._read(send_files(self.client, path, file))

    def post(self, path, **values):
        page = self._read(self.client.post(path, data=values))
        if not self._may_confirm or ">Continue anyway<" not in page.text:
            return page
        questions = self.community.plan(self._action).questions
        assert {question.code for question in questions} <= set(self._accept)
        return self.submit(page, path)

    def submit(self, page, path, **changes):
        """Submit the last form of a page that posts to a path, with the values that it shows."""
        page = self.open(page) if isinstance(page, str) else page
        forms = re.findall(r'(?s)<form [^>]*method="post".*?</form>', page.text)
        forms = [form for form in forms if re.search(f'action="{path}["?]', unescape(form))]
        assert forms, words_of(page)
        page._text = forms[-1].replace("</form>", "<button>any</button></form>")
        action, values = read_form(page, "any")
        return self.post(action, **values | changes)

    @contextmanager
    def signed_in_as(self, member):
        site, office = self.client.app.state.site, self.client.cookies["session"]
        account = site.accounts.guest(member, Role.MEMBER, member)
        self.client.cookies["session"] = site.accounts.begin_session(account, site.now_s())
        yield
        self.client.cookies["session"] = office

    def _read(self, response):
        page = ended(self.client, response)
        assert page.is_success, words_of(page)
        self._codes += re.findall(r'data-finding="(\w+)"', page.text)
        self._codes += [code for code, step in SHOWN_AS_STEPS.items() if step in page.text]
        return page


@contextmanager
def open_front_end(channel, folder):
    if channel == "web":
        with clicking(folder) as client:
            yield Pages(folder, client)
    else:
        yield {"command": Commands, "python": Program}[channel](folder)
