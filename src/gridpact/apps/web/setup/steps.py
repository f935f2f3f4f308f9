"""The wizard's steps and their fields, most of which are those of the settings pages."""

from collections.abc import Mapping
from dataclasses import replace
from importlib.util import find_spec

from gridpact.apps.web.office.settings import community_fields as community
from gridpact.apps.web.office.settings import market_fields as market
from gridpact.apps.web.office.settings.controls import Choice, Day, Flag, Text
from gridpact.apps.web.office.settings.fields import Field, Group
from gridpact.apps.web.office.settings.price_fields import (
    build_contract_groups,
    build_monthly_fee_field,
    build_price_groups,
)
from gridpact.community.invoicing.tax_profile import TaxProfile, get_local_rules
from gridpact.community.settings import CONTRACTS, ContractSettings
from gridpact.core.registry import MARKETS
from gridpact.core.text.translation import Message, Translator

STEPS = {
    "community": Message("Community"),
    "model": Message("Model", context="sharing or trading"),
    "bank": Message("Bank and tax"),
    "prices": Message("Prices"),
    "access": Message("Passwords"),
    "review": Message("Review", context="step"),
    "copy": Message("Copy", context="step"),
    "members": Message("Members"),
    "readings": Message("Readings"),
}
"""The last three steps follow the creation of the folder, and are served by the real site."""
FORMS = ("community", "model", "bank", "prices", "access")
TRADING = "trading"
DEFAULTS = {
    "country": "AT",
    "vat": "small_business",
    "netting": "on",
    "payout_after_collection": "on",
    "model": "sharing",
    "key": "dynamic",
    "shared": "12",
    "delivered": "12",
    "fee_per_month": "0",
    "retail": "32",
    "feed_in": "8",
    "network_fee": "5",
    "notice_days": str(ContractSettings().notice_days),
    "market": "auction",
    "readings": "files",
    "account": "office",
}
_MODEL = Field(
    "model",
    Message("How do members exchange energy?"),
    Choice(
        {
            "sharing": Message("Sharing at fixed prices"),
            CONTRACTS: market.ORGANISER_MARKET,
            TRADING: Message("Trading in a market"),
        },
        {
            "sharing": Message(
                "Solar power is divided among the members by a key, at prices that you set. "
                "Most energy communities work this way."
            ),
            CONTRACTS: Message(
                "Producers sell or give shares of their feed-in to neighbours, and you bill in "
                "their name. This needs no association: two households are enough, and one of "
                "them can be the organiser."
            ),
            TRADING: Message(
                "Members set price limits, and agents trade for them every quarter of an hour. "
                "The server has to run day and night."
            ),
        },
    ),
    Message("Sharing can move to trading later. No other change is possible."),
)
_SWITCHES = Field(
    "switches",
    Message("The community comes from another billing program"),
    Flag(),
    Message("The setup then leads through members, mandates and opening balances."),
)
_CLOCK = Field(
    "rehearsal",
    Message("Clock"),
    Choice(
        {
            "": Message("Real market"),
            "1": Message("Rehearsal in real time"),
            "60": Message("Rehearsal, an hour a minute"),
            "600": Message("Rehearsal, ten hours a minute"),
        }
    ),
    Message("A rehearsal starts at once and nobody owes anything. It cannot become a real market."),
)
_START = Field("start", Message("First trading day"), Day(), Message("If empty, tomorrow."))
_ACCOUNT = Field(
    "account",
    Message("Sign-in name"),
    Text(required=True),
    Message("A name or an e-mail address."),
)


def build_groups(
    step: str, values: Mapping[str, str], profile: TaxProfile, translator: Translator
) -> list[Group]:
    """Return the fields of a step, which depend on the answers of earlier steps."""
    if step == "community":
        return _build_community_groups(translator)
    if step == "bank":
        note = Message("Keep your creditor id below, so that the members' mandates stay valid.")
        switch = Group(Message("Switch from another program"), [community.FIRST_BILLED_DAY], note)
        groups = _build_bank_groups(profile, of_organiser=values["model"] == CONTRACTS)
        return [switch, *groups] if values.get(_SWITCHES.name) else groups
    if step == "model":
        return [Group("", [_MODEL])]
    if step == "access":
        return [Group(Message("The office's account"), [_ACCOUNT])]
    if values["model"] == TRADING:
        return _build_market_groups(profile)
    if values["model"] == CONTRACTS:
        return build_contract_groups(profile)
    prices = build_price_groups(profile, has_grid=profile.local.grid_energy)
    return [*prices, Group(Message("Allocation"), [market.SHARING_KEY])]


def _build_community_groups(translator: Translator) -> list[Group]:
    usual = get_local_rules(DEFAULTS["country"]).time_zone
    zone = community.build_zone_field(usual)
    zones = Choice({"": Message("That of the country"), **community.list_zones(usual)})
    identity = (
        community.NAME,
        community.build_country_field(translator),
        community.build_language_field(),
        replace(zone, control=zones),
    )
    address = Group(Message("Address on invoices"), community.POSTAL_ADDRESS)
    return [Group("", (*identity, _SWITCHES)), address]


def _build_bank_groups(profile: TaxProfile, *, of_organiser: bool) -> list[Group]:
    title = Message("Bank account")
    note = Message("You can add these later. They are needed for the first invoices.")
    if of_organiser:
        title = Message("The organiser's bank account")
        note = Message("Skip this step unless you charge a fee or collect payments for sellers.")
    vat = community.build_vat_field(profile, of_organiser=of_organiser)
    groups = [
        Group(title, community.build_account_fields(profile), note),
        Group(Message("Tax"), (vat, *community.TAX_NUMBERS)),
    ]
    payouts = community.build_payout_fields(has_netting=not of_organiser, has_debits=profile.sepa)
    if payouts:
        advice = Message("We recommend both.") if len(payouts) == 2 else ""
        groups.append(Group(Message("Payments"), payouts, advice))
    return groups


def _build_market_groups(profile: TaxProfile) -> list[Group]:
    designs = {
        name: label
        for name, label in market.DESIGNS.items()
        if all(map(find_spec, MARKETS[name].solver_packages))
    }
    hint = Message("If in doubt, keep the double auction. Changing it later takes a new ledger.")
    design = Field("market", Message("Market design"), Choice(designs), hint)
    return [
        Group(Message("Market"), (design, _CLOCK, _START, market.SHARING_FROM, market.READINGS)),
        market.build_band_group(profile),
        Group(Message("Membership"), [build_monthly_fee_field(profile)]),
    ]
