"""The names under which a supply contract's energy is billed.

A buyer has one bill for each seller and period, so that the proof of an invoice discloses nothing
about other sellers.
"""

import re

from gridpact.core.model import BillLine

SELLER_ID = r"[a-z0-9_-]{1,12}"
"""Pattern of the ids that can sell: they fit into the name of a bill, and end at its next dot."""


def seller_bill(period: str, seller: str) -> str:
    """Return the name of a buyer's bill from one seller.

    >>> seller_bill("2026-11", "m7")
    '2026-11.from-m7'
    """
    return f"{period}.from-{seller}"


def parse_seller(bill: str) -> str:
    """Return the seller in the name of a bill, or "" if the bill is the community's own.

    >>> parse_seller("2026-11.from-m7.cancelled-1"), parse_seller("2026-11")
    ('m7', '')
    """
    match = re.search(rf"\.from-({SELLER_ID})(\.|\Z)", bill)
    return match[1] if match else ""


def contract_reference(market: str, day: str, contract_id: str) -> str:
    """Return the reference of a contract's bill line for a day."""
    return f"{market}.{day}.contract.{contract_id}"


def parse_contract(line: BillLine) -> str:
    """Return the id of the contract that a line bills, such as `m7.2`, or ""."""
    return line.reference.partition(".contract.")[2]
