"""Reading and validation of `community.toml`."""

import re
from datetime import timedelta
from typing import TYPE_CHECKING, Any

import msgspec

from gridpact.community.invoicing.tax_profile import read_profile
from gridpact.community.settings.errors import describe_validation_error
from gridpact.community.settings.sections import Eda
from gridpact.community.settings.types import CONTRACTS, SHARING, Settings
from gridpact.community.tariffs.validation import ENERGY_PRICES, check_dates, check_tariffs
from gridpact.core.addresses import is_server_address
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message, Plain, check_language
from gridpact.energy.tables.calendar import FIRST_DATE, LAST_DATE, parse_zone
from gridpact.energy.tables.toml_file import read_toml

if TYPE_CHECKING:
    from collections.abc import Iterator
    from pathlib import Path


SENDER_PATTERN = r"^[A-Za-z0-9.!#$%&'+/=?^_{|}~-]*@[A-Za-z0-9-]+(\.[A-Za-z0-9-]+)+$"
"""An e-mail address, or a domain after an @."""


def read_settings(path: Path, folder: Path | None = None) -> Settings:
    """Read the file, and the tax profile that it names in `folder`, by default beside it.

    Raises:
        InputError: with all problems in the file.
    """
    table = read_toml(path)
    if "tax_profile" in table:
        profile = read_profile(_locate_profile(table["tax_profile"], folder or path.parent))
        defaults = {"country": profile.country, "currency": profile.currency}
        table = defaults | table | {"tax_profile": profile}
    errors = (*check_dates(table), *_check_market_keys(table), *_check_contract_keys(table))
    if problems := [Problem(f"{path.name}, {key}", text) for key, text in errors]:
        raise InputError(problems)
    if table.get("market", SHARING) != SHARING and isinstance(table.get("prices", {}), dict):
        # The ledger has these prices: in the contracts, or in the terms for `Settings.apply_terms`.
        on_ledger = ("shared", "delivered") if table["market"] == CONTRACTS else ENERGY_PRICES
        table["prices"] = dict.fromkeys(on_ledger, 0.0) | table.get("prices", {})
    try:
        settings = msgspec.convert(table, Settings, strict=True)
    except msgspec.ValidationError as error:
        raise InputError([Problem(path.name, describe_validation_error(error))]) from error
    problems = [Problem(path.name, text) for text in settings.calendar.check_changes()]
    try:
        check_language(settings.language, path.name)
    except InputError as error:
        problems += error.problems
    try:
        parse_zone(settings.time_zone)
    except ValueError as error:
        problems.append(Problem(path.name, error.args[0]))
    tariff_errors = check_tariffs(
        settings.prices,
        settings.tariffs,
        settings.time_of_day,
        settings.fees,
        settings.general_profile,
    )
    for key, message in (
        *_check_first_billed_day(settings),
        *_check_grid_prices(settings),
        *_check_profile(settings),
        *_check_mailbox(settings),
        *_check_eda(settings.eda),
        *_check_parent(settings.parent),
        *tariff_errors,
    ):
        problems.append(Problem(f"{path.name}, {key}" if key else path.name, message))
    if problems:
        raise InputError(problems)
    return settings


def _check_market_keys(table: dict[str, Any]) -> Iterator[tuple[str, Message]]:
    """Yield the keys that would have no effect in the community's market."""
    if table.get("market", SHARING) in (SHARING, CONTRACTS):
        for key in filter(table.get, ("certificates", "sharing_from", "sharing_until")):
            yield key, Message("applies only if members trade; remove it")
        return
    prices = table["prices"] if isinstance(table.get("prices"), dict) else {}
    of_sharing = () if "sharing_until" in table else (*ENERGY_PRICES, "tariffs", "time_of_day")
    for key in (*of_sharing, "correction_days"):
        if key in prices or table.get(key):
            message = Message(
                "has no effect in a market; remove it, and see `gridpact community terms`"
            )
            yield key, message


def _check_contract_keys(table: dict[str, Any]) -> Iterator[tuple[str, Message]]:
    """Yield the keys that would have no effect in an organiser's market, or outside one."""
    if table.get("market") != CONTRACTS:
        if "contracts" in table:
            yield "contracts", Message("applies only to an organiser's market; remove it")
        return
    prices = table["prices"] if isinstance(table.get("prices"), dict) else {}
    for key in ("shared", "delivered", "tariffs", "time_of_day"):
        if key in prices or table.get(key):
            yield key, Message("has no effect, because each contract has its own price; remove it")
    if table.get("netting"):
        yield (
            "netting",
            Message("has no effect, because each seller invoices separately; remove it"),
        )
    if table.get("billing", "month") != "month":
        yield "billing", Message("is always monthly in an organiser's market; remove it")


def _check_first_billed_day(settings: Settings) -> Iterator[tuple[str, Message]]:
    if (day := settings.first_billed_day) is None:
        return
    if not FIRST_DATE <= day <= LAST_DATE:
        yield "first_billed_day", Message("Enter a date such as 2027-01-31.")
        return
    first_day, last_day = settings.days_of(settings.period(day))
    if day != first_day:
        message = Message(
            "The first billed day must begin a billing period, and {day} does not. Choose "
            "{earlier} or {later}, or change the length of the periods.",
            day=Plain(day),
            earlier=Plain(first_day),
            later=Plain(last_day + timedelta(days=1)),
        )
        yield "first_billed_day", message


def _check_grid_prices(settings: Settings) -> Iterator[tuple[str, Message]]:
    message = Message("applies only to a community that shares energy at fixed prices; remove it")
    if settings.market != SHARING:
        yield from ((key, message) for key in settings.list_grid_prices())


def _check_mailbox(settings: Settings) -> Iterator[tuple[str, Message]]:
    mailbox = settings.mailbox
    required = {"user": mailbox.user, "senders": mailbox.senders or mailbox.statement_senders}
    for key, value in required.items():
        if mailbox.server and not value:
            yield f"mailbox.{key}", Message("is empty; fill it in, or remove the server")
    for key in ("senders", "statement_senders"):
        for sender in getattr(mailbox, key):
            if not re.match(SENDER_PATTERN, sender):
                message = Message(
                    "{text} is not an address; write it like data@example.org or @example.org",
                    text=repr(sender),
                )
                yield f"mailbox.{key}", message


def _check_eda(eda: Eda) -> Iterator[tuple[str, Message]]:
    process = "[A-Z_]{1,30}[0-9.]{5}"
    for key, pattern, sample in (
        ("participant_id", "[A-Z]{2}[0-9]{6}", "RC100123"),
        ("community_id", "[0-9A-Z]{33}", "AT00200000000RC100123000000000001"),
        ("operator_id", "(AT[0-9]{6})?", "AT002000"),
        ("register_process", process, Eda().register_process),
        ("data_process", process, Eda().data_process),
        ("revoke_process", process, Eda().revoke_process),
        ("list_process", process, Eda().list_process),
        ("factor_process", process, Eda().factor_process),
    ):
        for value in (eda.community_ids or [""]) if key == "community_id" else [getattr(eda, key)]:
            if eda.participant_id and not re.fullmatch(pattern, value):
                message = Message(
                    "{value} does not have the form of {sample}; correct it",
                    value=repr(value),
                    sample=sample,
                )
                yield f"eda.{key}", message


def _check_parent(address: str) -> Iterator[tuple[str, Message]]:
    if address and not is_server_address(address):
        message = Message(
            "{value} does not have the form of {sample}; correct it",
            value=repr(address),
            sample="https://anchors.example.org",
        )
        yield "parent", message


def _locate_profile(name: object, folder: Path) -> Path:
    # A backup has only the community's folder, and the web form must not read files elsewhere.
    if not (isinstance(name, str) and re.fullmatch(r"\w[\w. -]*\.toml", name)):
        message = Message(
            "{name} is not the name of a .toml file in the community's folder; "
            "copy the profile there",
            name=repr(name),
        )
        raise InputError([Problem("tax_profile", message)])
    return folder / name


def _check_profile(settings: Settings) -> Iterator[tuple[str, Message]]:
    profile = settings.general_profile
    for key in ("country", "currency") if settings.tax_profile else ("currency",):
        if getattr(settings, key) != getattr(profile, key):
            yield (
                key,
                Message(
                    "{value} differs from {expected} in the tax profile; "
                    "correct it, or name another tax_profile",
                    value=getattr(settings, key),
                    expected=getattr(profile, key),
                ),
            )
    law = settings.contracts.law
    if law not in {"", "general", *settings.local_rules.contract_laws}:
        message = Message(
            "{law} is not a law of {country}; remove it",
            law=law,
            country=settings.country,
        )
        yield "contracts.law", message
    statuses = {settings.vat} if isinstance(settings.vat, str) else set(settings.vat.values())
    for status in sorted(statuses - profile.vat.keys()):
        yield (
            "vat",
            Message(
                "{status} is not a VAT status of the tax profile; use one of {known}",
                status=repr(status),
                known=", ".join(profile.vat),
            ),
        )
