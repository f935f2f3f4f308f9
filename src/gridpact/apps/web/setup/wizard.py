"""The setup wizard's form input, its validation, and the creation of the community from it."""

import os
import time
from contextlib import closing
from dataclasses import dataclass, field
from datetime import timedelta
from pathlib import Path
from secrets import token_urlsafe
from tempfile import TemporaryDirectory
from typing import Any, NamedTuple

from gridpact.apps.web.credentials import accounts, passwords
from gridpact.apps.web.framework.forms import Form
from gridpact.apps.web.office.settings.fields import Group, list_fields, read_values
from gridpact.apps.web.office.settings.market_fields import read_terms, reject_terms
from gridpact.apps.web.setup.last_steps import RECOVERY
from gridpact.apps.web.setup.steps import DEFAULTS, FORMS, TRADING, build_groups
from gridpact.community.actions.backups.office_key import new_code
from gridpact.community.actions.backups.unconfirmed_code import keep_code
from gridpact.community.actions.founding import Founding, create_community, preview_terms
from gridpact.community.actions.settings.settings_file import edit_settings, parse_settings
from gridpact.community.findings import Finding
from gridpact.community.invoicing.tax_profile import TaxProfile, load_shipped_profiles, read_profile
from gridpact.community.office import KEY
from gridpact.community.settings import CONTRACTS, PROFILE_FILE, Settings, example
from gridpact.community.trading.terms import KEYS as TERMS
from gridpact.community.trading.terms import check_low_prices
from gridpact.community.views.billing.price_change_questions import ask_about_prices
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Translator
from gridpact.markets.sharing.rules import KEYS
from gridpact.node.signer.keyfile import SigningKey, unlock

OWN_PROFILE = "own_profile"
_SETTINGS = ("vat", "netting", "payout_after_collection", "sharing_from", "first_billed_day")
"""Top-level settings that the wizard asks for and that `settings.example` has no argument for."""


class SetupResult(NamedTuple):
    """The result of the wizard, from which the community's site starts."""

    key: SigningKey
    session: str
    """Token with which the office is signed in."""
    browser: str
    """Token of the office's browser, by which a form keeps its text over a new sign-in."""


def check_new_folder(folder: Path) -> None:
    """Raise InputError if a community cannot be created here, before anybody fills in forms."""
    parent, scenario = folder.resolve().parent, Path(f"{folder}.toml")
    if scenario.is_file() and not folder.exists():
        text = f"does not exist; did you mean {scenario}? For a new community, choose another name"
    elif not parent.is_dir():
        text = f"does not exist, and neither does {parent}; check the path"
    elif os.path.ismount(folder):  # it cannot be replaced by renaming the finished folder
        text = f"is a mount point; name a new folder in it, such as {folder / 'community'}"
    elif not os.access(parent, os.W_OK):
        text = f"cannot be created, because {parent} is not writable; choose another folder"
    else:
        return
    raise InputError([Problem(str(folder), text)])


@dataclass(slots=True)
class Wizard:
    """The state of the setup. It stays in memory, so nothing is written before the last step."""

    folder: Path
    given_passphrase: bytes | None = field(default=None, repr=False)
    """The passphrase that the server was started with, if any."""
    secret: str = field(default_factory=lambda: token_urlsafe(24), repr=False)
    values: dict[str, str] = field(default_factory=lambda: dict(DEFAULTS), repr=False)
    """The text of all fields, valid or not."""
    profile: TaxProfile = field(default_factory=lambda: load_shipped_profiles()["AT"])

    @property
    def link(self) -> str:
        """The path that admits a browser."""
        return f"/setup?secret={self.secret}"

    @property
    def secrets(self) -> tuple[str, ...]:
        """The names of the fields for secrets, each of which is entered twice."""
        return ("password",) if self.given_passphrase else ("password", "passphrase")

    def list_groups(self, step: str, translator: Translator) -> list[Group]:
        """Return the fields of a step."""
        return build_groups(step, self.values, self.profile, translator)

    def remember(self, step: str, submitted: Form, translator: Translator) -> None:
        """Keep a step's input without checking it, so that going back loses nothing."""
        names = [field.name for field in list_fields(self.list_groups(step, translator))]
        if step == "community":
            names.append(OWN_PROFILE)
        # Passwords are never sent back to the browser, so an empty field keeps the earlier one.
        for name in filter(submitted.values.get, self.secrets if step == "access" else ()):
            names += [name, f"{name}_again"]
        self.values |= {name: submitted.values.get(name, "") for name in names}

    def check(self, step: str, translator: Translator) -> Form:
        """Return a step's form with its errors. The steps before it must be valid."""
        form = Form(dict(self.values))
        read_values(list_fields(self.list_groups(step, translator)), form)
        if step == "community":
            self._choose_profile(form)
        elif step == "bank" and self.values.get("switches"):
            # A new community bills by month.
            if (day := form.read_date("first_billed_day")) is None or day.day != 1:
                form.reject("first_billed_day", Message("Enter the first day of a month."))
        elif step == "access":
            for name in self.secrets:
                _check_secret(form, name)
        elif step == "prices" and form.is_valid:
            self._check_prices(form, translator)
        return form

    def find_open_step(self, translator: Translator, before: str = "") -> str:
        """Return the first wizard step with invalid input, up to the step `before`; "" if none."""
        steps = FORMS[: FORMS.index(before)] if before in FORMS else FORMS
        return next((step for step in steps if not self.check(step, translator).is_valid), "")

    def read_answers(self, translator: Translator) -> dict[str, Any]:
        """Return the values of all steps by the key of their field."""
        form = Form(dict(self.values))
        groups = (group for step in FORMS for group in self.list_groups(step, translator))
        answers = {field.key: field.control.read(form, field.name) for field in list_fields(groups)}
        zone = answers["time_zone"] or self.profile.local.time_zone
        if (day := answers.get("first_billed_day")) and answers.get("sharing_from", day) is None:
            # The trial month, and any billed days before the market's first, need a sharing key.
            answers["sharing_from"] = (day - timedelta(days=1)).replace(day=1)
        return answers | {"time_zone": zone, "country": self.profile.country}

    def list_questions(self, translator: Translator) -> list[Finding]:
        """Return the questions that the valid answers would raise on a later page."""
        answers = self.read_answers(translator)
        settings = self._parse_settings(answers)
        if answers["model"] == TRADING:
            return list(check_low_prices(preview_terms(_build_founding(answers), settings)))
        return [question.finding for question in ask_about_prices(settings)]

    def create(self, translator: Translator) -> SetupResult:
        """Create the folder, with the office's account, in one atomic step."""
        answers, results = self.read_answers(translator), []
        passphrase = self.given_passphrase or self.values["passphrase"].encode()

        def finish(aside: Path) -> None:
            key, code = unlock(aside / KEY, passphrase), new_code(aside / KEY, passphrase)
            account, *tokens = _open_account(aside, answers["account"], self.values["password"])
            keep_code(aside, code, key, account, RECOVERY)
            results.append(SetupResult(key, *tokens))

        with TemporaryDirectory() as temporary:
            text, profile = self._write_settings(answers), self._write_profile(Path(temporary))
            founding = _build_founding(answers)
            create_community(self.folder, text, founding, passphrase, finish, profile)
        for name in self.secrets:
            del self.values[name], self.values[f"{name}_again"]
        return results[0]

    def _write_profile(self, folder: Path) -> Path | None:
        if not (text := self.values.get(OWN_PROFILE, "").strip()):
            return None
        (folder / PROFILE_FILE).write_text(text.replace("\r\n", "\n") + "\n", encoding="utf-8")
        return folder / PROFILE_FILE

    def _choose_profile(self, form: Form) -> None:
        try:
            with TemporaryDirectory() as temporary:
                if path := self._write_profile(Path(temporary)):
                    self.profile = read_profile(path)
                elif form.is_valid:
                    self.profile = load_shipped_profiles()[form.values["country"]]
        except InputError as error:
            form.reject(OWN_PROFILE, Problem("", error.problems[0].message_source))
        if not (form.values.get("time_zone") or self.profile.local.time_zone):
            form.reject("time_zone", Message("Choose one of the options."))

    def _write_settings(self, answers: dict[str, Any]) -> str:
        text = example(
            answers["name"],
            answers["time_zone"],
            answers["language"],
            self.profile,
            own_profile=bool(self.values.get(OWN_PROFILE, "").strip()),
            market=answers.get("market", answers["model"]),
        )
        changes = {
            tuple(key.split(".")): value
            for key, value in answers.items()
            if ("." in key or key in _SETTINGS) and value not in ("", None)
        }
        return edit_settings(text, changes)

    def _parse_settings(self, answers: dict[str, Any]) -> Settings:
        with TemporaryDirectory() as temporary:
            self._write_profile(Path(temporary))
            return parse_settings(self._write_settings(answers), Path(temporary))

    def _check_prices(self, form: Form, translator: Translator) -> None:
        """Check the prices in combination, as the creation of the folder will."""
        answers = self.read_answers(translator)
        model = answers["model"]
        if model == TRADING:
            read_terms(self.list_groups("prices", translator), form)
        try:
            settings = self._parse_settings(answers)
            if model == TRADING and form.is_valid:
                preview_terms(_build_founding(answers), settings)
        except InputError as error:
            problem = error.problems[0]
            if model == CONTRACTS:
                form.problems.append(problem)
            elif model != TRADING:
                form.reject("delivered", Problem("", problem.message_source))
            elif problem.where == "--start":
                form.reject("start", Message("Choose a day in this century that has not passed."))
            else:
                reject_terms(form, error)


def _build_founding(answers: dict[str, Any]) -> Founding:
    if answers["model"] == CONTRACTS:
        return Founding(mechanism=CONTRACTS)
    if answers["model"] != TRADING:
        return Founding(key=KEYS[answers["key"]])
    return Founding(
        mechanism=answers["market"],
        first_day=answers["start"],
        terms={key: str(value) for key, value in answers.items() if key in TERMS},
        rehearsal_speed=int(answers["rehearsal"]) if answers["rehearsal"] else None,
    )


def _check_secret(form: Form, name: str) -> None:
    shortest, longest = passwords.PASSWORD_LETTERS, passwords.PASSWORD_LETTERS_MAX
    secret = form.values.get(name, "")
    if not shortest <= len(secret) <= longest:
        message = Message(
            "Choose a password of {shortest} to {longest} characters.",
            shortest=shortest,
            longest=longest,
        )
        form.reject(name, message)
    elif secret != form.values.get(f"{name}_again"):
        form.reject(f"{name}_again", Message("The two entries differ. Enter both again."))


def _open_account(folder: Path, name: str, password: str) -> tuple[int, str, str]:
    """Create the office's account, and return its id and the tokens of its session and browser."""
    now_s = int(time.time())
    with closing(accounts.Accounts(folder / accounts.FILE)) as store:
        invitation = store.invite(name, accounts.Role.OPERATOR, "", now_s)
        passwords.accept(store, invitation, password, now_s)
        account = store.list_all()[0]
        session = store.begin_session(account, now_s)
        return account.id, session, store.remember_browser(account, now_s)
