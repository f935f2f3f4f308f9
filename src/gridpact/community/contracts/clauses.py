"""The versions of the contract text.

Parties sign the name of a version, so its wording must never change, in any language. To reword a
clause, add a version. The texts are our own, and no lawyer has reviewed them.

Source: [ELWG], §§ 68 to 71; [ENWG], §§ 42b and 42c.
"""

from typing import TYPE_CHECKING, NamedTuple

from gridpact.core.errors import InputError, Problem
from gridpact.core.text.translation import Message
from gridpact.ledger.supply.types import NOTICE_DAYS_MAX

if TYPE_CHECKING:
    from gridpact.community.settings import Settings


class Clause(NamedTuple):
    """A section of the contract text. It refers to the summary for names and numbers."""

    heading: Message
    text: Message


_BASIS = Message("Subject", context="contract")
_SHARE = Clause(
    Message("Share and allocation", context="contract"),
    Message(
        "The buyer may use the agreed share of the plant's feed-in. The allocation key is static: "
        "in each quarter of an hour, the buyer receives this share, but no more than the buyer "
        "consumes at the metering point in that time. Several contracts of one metering point "
        "cover its consumption proportionally. Unused energy stays with the seller. Participation "
        "factors apply first. If the grid operator states the allocated energy, its figures are "
        "binding. Supply is suspended while a party does not hold its metering point."
    ),
)
_NO_FULL_SUPPLY = Clause(
    Message("No full supply", context="contract"),
    Message(
        "The plant cannot cover the buyer's demand fully or at all times, and the seller promises "
        "no quantity. The buyer therefore needs a supplier for the remaining electricity, and is "
        "free to choose that supplier and contract. Such a contract can cost more than an average "
        "contract for full supply. Voltage and frequency are those of the grid."
    ),
)
_PLANT = Clause(
    Message("Operation of the plant", context="contract"),
    Message(
        "The seller operates, maintains and repairs the plant at the seller's own expense, and "
        "provides no other maintenance or metering services. If the plant produces nothing for a "
        "considerable time, for a reason other than the weather or the time of day, the seller "
        "informs the buyer promptly, and again when it is back in operation."
    ),
)
_PRICE = Clause(
    Message("Price", context="contract"),
    Message(
        "The buyer pays the agreed price for the allocated energy, plus VAT if the seller owes it. "
        "While the price is zero, the energy is a gift. Grid fees, levies, electricity tax and "
        "the organiser's fee are not included. The seller may announce a new price with the "
        "notice period, and an increase at least one month ahead and with its reason. The buyer "
        "may then end the contract free of charge on the day before the increase. The organiser's "
        "web app shows the current price."
    ),
)
_PAYMENT = Clause(
    Message("Invoices and payment", context="contract"),
    Message(
        "The organiser issues an invoice in the seller's name for each month, free of charge, and "
        "explains it on request. It is due on the day that it states. The buyer pays the seller "
        "by bank transfer. If payment through the organiser is agreed, the buyer instead pays the "
        "organiser by transfer or direct debit, which settles the debt. In a month in which the "
        "parties' priced contracts differ in this respect, the buyer pays the whole invoice to the "
        "seller. If meter readings or an invoice turn out to be wrong, a later invoice charges or "
        "refunds the difference."
    ),
)
_TERM = Clause(
    Message("Term and notice", context="contract"),
    Message(
        "The contract runs from the first to the last day of supply and is not renewed. Without a "
        "last day, it runs indefinitely. There is no minimum term: either party may end it on any "
        "day with the notice period, and both together may end it sooner. The right to end it for "
        "good cause remains."
    ),
)
_ORGANISER = Clause(
    Message("Organiser", context="contract"),
    Message(
        "Both parties authorise the organiser to report this contract and its changes to the grid "
        "operator, to receive their quarter-hourly meter readings, and to process these for "
        "billing. Notices and invoices may be sent by e-mail. The organiser is neither the seller "
        "nor the buyer under this contract."
    ),
)
_RIGHTS = Clause(
    Message("Liability and complaints", context="contract"),
    Message(
        "Liability follows the law, also for wrong or late invoices. Complaints go to the other "
        "party or to the organiser. Mandatory rights of consumers, including any right of "
        "withdrawal, take precedence over this contract."
    ),
)
_COMMON = (_SHARE, _NO_FULL_SUPPLY, _PLANT, _PRICE, _PAYMENT, _TERM, _ORGANISER, _RIGHTS)

_VERSIONS = {
    "general-1": (
        Clause(
            _BASIS,
            Message(
                "The seller sells or gives electricity from the seller's own plant to the buyer. "
                "The law of the country in which the plant stands applies."
            ),
        ),
        *_COMMON,
    ),
    "at-1": (
        Clause(
            _BASIS,
            Message(
                "This is a peer-to-peer contract on shared energy use under § 68 of the Austrian "
                "Electricity Industry Act (ElWG). The seller sells or gives renewable electricity "
                "from the seller's own plant to the buyer. Both appoint the organiser under "
                "§ 68 (2) ElWG. These clauses are also the general terms of supply under § 69 ElWG."
            ),
        ),
        *_COMMON,
        Clause(
            Message("Rights under the ElWG", context="contract"),
            Message(
                "The buyer chooses monthly invoices. The organiser's billing has no yearly "
                "invoice, which does not limit the buyer's right to one under § 69 ElWG. The "
                "limits on price changes and the right to object within four weeks (§ 21 ElWG) "
                "remain. Either party may take a dispute to the arbitration board of E-Control "
                "(§ 26 E-ControlG, www.e-control.at)."
            ),
        ),
    ),
    "de-42c-1": (
        Clause(
            _BASIS,
            Message(
                "This document contains both contracts that § 42c (1) of the German Energy "
                "Industry Act (EnWG) requires. Under the supply contract, the seller supplies the "
                "buyer with renewable electricity from the seller's own plant over the public "
                "distribution grid. Under the contract on shared use, the summary and the clauses "
                "on the share and the price fix the extent of use, the allocation key and the "
                "payment. The seller declares that the plant does not mainly serve a commercial or "
                "self-employed activity, and engages the organiser under § 42c (5) EnWG."
            ),
        ),
        *_COMMON,
    ),
    "de-42b-1": (
        Clause(
            _BASIS,
            Message(
                "This is a contract on the use of a building's electricity under § 42b of the "
                "German Energy Industry Act (EnWG). The buyer uses solar electricity from the "
                "seller's plant in the same building or its annex, without passing through a grid. "
                "The plant's feed-in means the energy that it delivers to the building."
            ),
        ),
        *_COMMON,
        Clause(
            Message("Tenants", context="contract"),
            Message(
                "This contract is not part of a lease. If the buyer rents the rooms, it ends "
                "without notice when they are handed back. A consumer's notice period is at most "
                "one month."
            ),
        ),
    ),
}
_MAX_NOTICE_DAYS = {"de-42b": 28}
"""Longest notice period by law: a month, even in February ([ENWG], § 42a (3))."""
_RIGHTS_TO_OBJECT = {
    "at-1": Message(
        "You can also object to the organiser, free of charge and within four weeks of receiving "
        "this notice (§ 21 ElWG). The old price then applies for three more months and until the "
        "end of that month, when the contract ends."
    )
}
"""The information that the notice of a price increase must contain ([ELWG], § 21 (2) and (4))."""


def choose_law(settings: Settings) -> str:
    """Return the law under which a market makes new contracts, such as `de-42c`."""
    return settings.contracts.law or next(iter(settings.local_rules.contract_laws), "general")


def choose_clauses(settings: Settings) -> str:
    """Return the name of the contract text for new offers."""
    return f"{choose_law(settings)}-1"


def get_notice_limit(settings: Settings) -> int:
    """Return the longest notice period, in days, that a new offer may have."""
    return _MAX_NOTICE_DAYS.get(choose_law(settings), NOTICE_DAYS_MAX)


def suggest_notice_days(settings: Settings) -> int:
    """Return the notice period of the settings, as far as the law allows it."""
    return min(settings.contracts.notice_days, get_notice_limit(settings))


def get_right_to_object(version: str) -> Message | None:
    """Return the buyer's statutory right to object to a price increase, if there is one."""
    return _RIGHTS_TO_OBJECT.get(version)


def list_clauses(version: str) -> tuple[Clause, ...]:
    """Return the clauses of a contract text.

    Raises:
        InputError: this release does not have the version.
    """
    if version not in _VERSIONS:
        text = Message(
            "The contract text {version} is unknown. Update gridpact, or ask for a new offer.",
            version=version,
        )
        raise InputError([Problem("contract", text)])
    return _VERSIONS[version]
