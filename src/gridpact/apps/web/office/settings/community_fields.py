"""Fields for the community's identity, bank account, billing and mail server."""

import re
from collections.abc import Callable
from functools import cache
from types import ModuleType
from zoneinfo import available_timezones

from babel import Locale
from stdnum import bic, iban
from stdnum.eu import at_02

from gridpact.apps.web.office.settings.controls import (
    Choice,
    Choices,
    Day,
    Flag,
    Number,
    Text,
    TextList,
)
from gridpact.apps.web.office.settings.fields import Dating, Field
from gridpact.community.invoicing import Party
from gridpact.community.invoicing.qr_bill import is_qr_iban
from gridpact.community.invoicing.tax_profile import TaxProfile, load_shipped_profiles
from gridpact.community.mail.server import address_of
from gridpact.community.settings import CO2_MAX, MINIMUM_AMOUNT_MAX, Settings
from gridpact.community.value_checks import INVALID_IBAN
from gridpact.core.text.translation import Message, Translator, list_languages

DAYS = Message("days", context="unit")
_CONTINENTS = ("Africa", "America", "Asia", "Atlantic", "Australia", "Europe", "Indian", "Pacific")
OWN_VAT_STATUSES = {
    "private": Message("No VAT: not a business"),
    "small_business": Message("Exempt as a small business"),
    "standard": Message("Standard rate"),
    "reverse_charge": Message("Reverse charge"),
    "reseller": Message("Reseller of electricity, reverse charge"),
    "flat_rate_farmer": Message("Flat rate for farmers"),
}


def _compact(standard: ModuleType) -> Callable[[str], str | None]:
    """Return a function that validates a number of python-stdnum and removes its spaces."""
    return lambda text: standard.compact(text) if standard.is_valid(text) else None


def _normalize_address(text: str) -> str | None:
    is_single = not re.search("[;,]", text)
    return (is_single and address_of(Party(id="", name="", email=text))) or None


def _normalize_host(text: str) -> str | None:
    is_name = re.fullmatch(r"[\w-]{1,63}(\.[\w-]{1,63})*", text, re.ASCII)
    return text.lower() if is_name or text == "::1" else None


ADDRESS = Text(
    normalize=_normalize_address, error=Message("Enter one address, such as office@example.org.")
)
HOST = Text(normalize=_normalize_host, error=Message("Enter a name such as smtp.example.org."))
NAME = Field(
    "name",
    Message("Name of the community"),
    Text(required=True),
    Message(
        "As it appears on invoices and bank statements. For contracts between neighbours, enter "
        "the organiser's name, such as your own."
    ),
)
POSTAL_ADDRESS = (
    Field("sender.street", Message("Street and number"), Text()),
    Field("sender.post_code", Message("Postcode"), Text(max_length=20)),
    Field("sender.town", Message("Town"), Text()),
    Field("sender.email", Message("E-mail address"), ADDRESS, Message("For members' questions.")),
)
TAX_NUMBERS = (
    Field("sender.tax_number", Message("Tax number"), Text(max_length=40)),
    Field("sender.vat_id", Message("VAT ID"), Text(max_length=40), Message("If you have one.")),
    Field(
        "sender.register_id",
        Message("Register number"),
        Text(max_length=40),
        Message("In the register of associations or companies."),
    ),
)
_BANK_ACCOUNT = (
    Field(
        "sender.iban",
        Message("IBAN"),
        Text(
            normalize=_compact(iban),
            error=INVALID_IBAN,
        ),
    ),
    Field(
        "sender.bic",
        Message("BIC"),
        Text(normalize=_compact(bic), error=Message("A BIC has 8 or 11 letters and digits.")),
        Message("Optional."),
    ),
    Field(
        "sender.account_holder",
        Message("Account holder"),
        Text(max_length=70),
        Message("Only if the bank has another name than the community's. Banks verify the name."),
    ),
)
_CREDITOR_ID = Field(
    "sender.creditor_id",
    Message("Creditor identifier"),
    Text(
        normalize=_compact(at_02),
        error=Message("This is not a valid identifier, such as AT61ZZZ01234567890."),
    ),
    Message("Needed for direct debits. Ask your bank for it."),
)
_QR_IBAN = Field(
    "sender.qr_iban",
    Message("QR-IBAN"),
    Text(
        normalize=lambda text: iban.compact(text) if is_qr_iban(iban.compact(text)) else None,
        error=Message("This is not a QR-IBAN. Copy it from your bank, or leave it empty."),
    ),
    Message("Optional. If the account has one, QR-bills show it with a QR reference."),
)
_NETTING = Field(
    "netting",
    Message("Set off invoices against credit notes"),
    Flag(),
    Message(
        "A member who both buys and sells pays or receives only the difference, which saves bank "
        "transfers and their fees."
    ),
)
_PAYOUTS = Field(
    "payout_after_collection",
    Message("Pay producers after the direct debits have arrived"),
    Flag(),
    Message("Payouts follow a week later, so the community needs no money of its own."),
)
_CONTRACT_PAYOUTS = Field(
    "payout_after_collection",
    Message("Pay sellers after the direct debits have arrived"),
    Flag(),
    Message("Applies only to contracts whose payments go through the organiser."),
)
MINIMUM_AMOUNT = Field(
    "minimum_amount",
    Message("Minimum amount"),
    Number(0, MINIMUM_AMOUNT_MAX, digits=2),
    Message("A smaller amount is added to the next document, which saves bank fees."),
)
BILLING = Field(
    "billing",
    Message("Billing period"),
    Choice(
        {
            "month": Message("Monthly"),
            "two-months": Message("Every two months"),
            "quarter": Message("Quarterly"),
            "year": Message("Yearly"),
        }
    ),
    dating=Dating.EXTENDS_BACK,
)
FIRST_BILLED_DAY = Field(
    "first_billed_day",
    Message("First billed day"),
    Day(),
    Message("The day after another program's last period. Earlier days are never billed."),
)
DUE_DAYS = Field(
    "due_days", Message("Time to pay"), Number(0, 90, unit=DAYS), Message("From the invoice date.")
)
CORRECTION_DAYS = Field(
    "correction_days",
    Message("Time for corrections"),
    Number(1, 1100, unit=DAYS),
    Message("How long after an invoice its readings can be corrected."),
)
FINAL_VALUES = Field(
    "wait_for_final_values",
    Message("Bill only definitive readings"),
    Flag(),
    Message("A period stays open while readings are provisional, or only a market's estimates."),
)
AUTOMATIC_CLOSING = Field(
    "close_automatically",
    Message("Close periods without findings automatically"),
    Flag(),
    Message(
        "The server then issues and sends the invoices without your approval, and e-mails you a "
        "link to the debit file. A period with findings still waits for you."
    ),
)
NOTES = Field(
    "notes", Message("Notes on every invoice"), TextList(), Message("One sentence on each line.")
)
ACKNOWLEDGED = Field(
    "acknowledged",
    Message("Warnings that you have dealt with"),
    Choices(
        {
            "retail_without_vat": Message("A market's retail price is without VAT"),
            "supplier_duties": Message("Large plants bring a supplier's duties"),
        },
        required=False,
    ),
    Message("They then appear as notes."),
)
GRID_CO2 = Field(
    "grid_co2_g_per_kwh",
    Message("CO₂ of electricity from the grid"),
    Number(0, CO2_MAX, 1, "g/kWh", required=False),
    Message("Optional, to estimate members' CO₂. Suppliers print it on their bills."),
    Dating.EXTENDS_BACK,
)
MAIL = (
    Field(
        "mail.server",
        Message("Mail server (SMTP)"),
        HOST,
        Message("Leave it empty to print all documents."),
    ),
    Field("mail.port", Message("Port"), Number(1, 65_535), Message("Usually 587 or 465.")),
    Field(
        "mail.sender",
        Message("Sender address"),
        ADDRESS,
        Message("If empty, the address on the invoices."),
    ),
    Field("mail.user", Message("User name"), Text(), Message("Often the e-mail address.")),
)


def build_account_fields(profile: TaxProfile) -> list[Field]:
    """Return the details of the bank account that the country's way of paying needs."""
    optional = (_CREDITOR_ID, profile.sepa), (_QR_IBAN, profile.qr_bill)
    return [*_BANK_ACCOUNT, *(field for field, applies in optional if applies)]


def build_payout_fields(*, has_netting: bool, has_debits: bool) -> list[Field]:
    """Return the options for payouts; an organiser's market is the one without netting."""
    fields = [_NETTING] if has_netting else []
    if has_debits:
        fields.append(_PAYOUTS if has_netting else _CONTRACT_PAYOUTS)
    return fields


def build_country_field(translator: Translator, settings: Settings | None = None) -> Field:
    """Return the choice among the included tax profiles; a community's currency is fixed."""
    names, profiles = Locale(translator.language).territories, load_shipped_profiles()
    codes = list(profiles)
    if settings:
        codes = [code for code in codes if profiles[code].currency == settings.currency]
        codes.append(settings.country)
    options = {code: names.get(code, code) for code in codes}
    return Field("country", Message("Country"), Choice(options), Message("Selects the VAT rules."))


def build_language_field() -> Field:
    """Return the choice among the languages that have a translation."""
    options = {code: Locale.parse(code).get_display_name() or code for code in list_languages()}
    return Field("language", Message("Language of invoices"), Choice(options))


def build_zone_field(current: str) -> Field:
    """Return the choice among the time zones of places, and the current one."""
    return Field("time_zone", Message("Time zone"), Choice(list_zones(current)))


def build_vat_field(profile: TaxProfile, *, of_organiser: bool = False) -> Field:
    """Return the choice among the VAT statuses of a tax profile."""
    options = {name: OWN_VAT_STATUSES.get(name, name) for name in profile.vat}
    hint = Message("Members have their own status.")
    label = Message("VAT status of the community")
    if of_organiser:
        label = Message("VAT status of the organiser")
    return Field("vat", label, Choice(options), hint, Dating.EXTENDS_BACK)


@cache
def list_zones(current: str) -> dict[str, str]:
    """Return the labels of the time zones of places, and of the current one."""
    zones = {zone for zone in available_timezones() if zone.partition("/")[0] in _CONTINENTS}
    return {zone: zone.replace("_", " ") for zone in sorted({*zones, current})}
