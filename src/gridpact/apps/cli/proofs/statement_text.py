"""Print proved values as text; bills use the same wording as the member's page."""

import re
import shlex
from typing import TYPE_CHECKING

import typer

from gridpact.apps.cli.proofs.exact_text import grams, money, time_text
from gridpact.core.units import NANO_PER_CENT
from gridpact.ledger.kernel.key_parts import parse_bill_key, parse_last_part
from gridpact.ledger.kernel.state import owner_of

if TYPE_CHECKING:
    from collections.abc import Sequence

    from gridpact.core.codec import Wire
    from gridpact.core.model import Bill, BillLine, CarbonLine, CreditNote
    from gridpact.ledger.allowances.types import AllowanceHolding, AllowanceStatement
    from gridpact.ledger.app.proof_values import Statement

CARBON_WORDS = """load, charged, discharged: physical, by the power flow; bought, supplied:
contractual, by contracts and readings. The two answer different questions; do not add them."""
ELSEWHERE_WORDS = """load, charged, discharged: physical, by the power flow. There are no purchases:
where energy gets certificates, contractual carbon is on the statement of use
(ledger prove --use)."""
PARTS = (
    ("From members", "bought_wh", "purchases_nano"),
    ("To members", "sold_wh", "sales_nano"),
    ("Network fees", "", "fees_nano"),
    ("Lost deposits", "", "lost_deposits_nano"),
    ("From the grid", "grid_import_wh", "grid_import_nano"),
    ("To the grid", "grid_export_wh", "grid_export_nano"),
)
"""Label, energy field and amount field of each part of a bill."""
PURCHASES = ("bought_wh", "bought_ug", "supplied_wh", "supplied_ug")
"""The fields of a carbon statement that hold market-based energy and emissions."""
ENDS_SHOWN = 3
"""Number of lines printed at the start and at the end of a statement."""

_PERIOD = re.compile(r"\d{4}(-q?\d\d?)?")
"""Matches the billing periods of a community, as opposed to single days."""


def print_statement(statement: Statement, currency: str) -> None:
    """Print a proved value with its lines.

    Args:
        statement: the proved value.
        currency: currency of the amounts; empty if the proof does not state it.
    """
    from gridpact.apps.cli.proofs.usage_text import measured_texts, use_texts
    from gridpact.core.model import Bill, CarbonStatement, CreditNote
    from gridpact.core.model.certificates import DailyUse, MeasuredDay
    from gridpact.ledger.allowances.types import AllowanceHolding, AllowanceStatement
    from gridpact.ledger.billing.lines import sum_transfers_nano

    value = statement.value
    if value is None:
        typer.echo(f"{statement.key} is absent from the state")
        return
    if isinstance(value, DailyUse):
        for text in use_texts(statement.key, value, statement.use):
            typer.echo(text)
        return
    if isinstance(value, MeasuredDay):
        for text in measured_texts(statement.key, value):
            typer.echo(text)
        return
    sign = 1
    if isinstance(value, Bill):
        sign = _print_bill(statement.key, value, currency, sum_transfers_nano(statement.lines))
    elif isinstance(value, CreditNote):
        sign = _print_credit(statement.key, value, currency)
    elif isinstance(value, AllowanceStatement):
        print_allowances(statement.key, value, currency)
    elif isinstance(value, AllowanceHolding):
        print_holding(statement.key, value)
    else:
        typer.echo(f"{statement.key}:")
        stated = not isinstance(value, CarbonStatement) or value.bought_wh + value.supplied_wh > 0
        _print_fields(value, currency, left_out=() if stated else PURCHASES)
        if isinstance(value, CarbonStatement):
            typer.echo(CARBON_WORDS if stated else ELSEWHERE_WORDS)
    _print_lines(statement, sign)
    if isinstance(value, Bill) and _PERIOD.fullmatch(parse_bill_key(statement.key).name):
        typer.echo("later corrections appear on the bills of later periods")
    elif isinstance(value, Bill):
        typer.echo(
            "a credit note may have changed it since; prove what it says, or that there is none, "
            f"with\n  {credit_command('LEDGER', statement.key, 'FILE')}"
        )


def credit_command(ledger: str, bill: str, output: str) -> str:
    """Return the command that proves the credit note to a bill, or that there is none.

    Args:
        ledger: the ledger's folder.
        bill: the bill's key in the state.
        output: the proof file to write.
    """
    from gridpact.ledger.rules.keys import credit_key

    participant, day = owner_of(bill), parse_last_part(bill)
    key = shlex.quote(credit_key(participant, day))
    return f"gridpact ledger prove {shlex.quote(ledger)} --state {key} -o {shlex.quote(output)}"


def _print_lines(statement: Statement, sign: int) -> None:
    """Print the first and last lines of a statement, if the proof includes lines."""
    texts = [_line_text(line, sign) for line in statement.lines]
    texts += [_carbon_text(line) for line in statement.carbon]
    if not texts:
        return
    typer.echo(f"all {len(texts)} lines checked; times are those of this computer's zone:")
    for text in texts[:ENDS_SHOWN]:
        typer.echo(text)
    if len(texts) > 2 * ENDS_SHOWN:
        typer.echo("  ... (--json shows all)")
    for text in texts[ENDS_SHOWN:][-ENDS_SHOWN:]:
        typer.echo(text)


def _print_bill(key: str, bill: Bill, currency: str, transfer_nano: int) -> int:
    """Print a bill's total and its parts, signed so that parts which add to it are positive.

    Returns:
        The sign applied to the amounts: 1 if the participant receives the total, else -1.
    """
    participant, day = owner_of(key), parse_last_part(key)
    typer.echo(f"bill of {participant} for {day} as issued: {due_text(bill.total_nano, currency)}")
    sign = 1 if bill.total_nano > 0 else -1
    _print_parts(bill, sign, transfer_nano=transfer_nano)
    return sign


def _print_credit(key: str, credit: CreditNote, currency: str) -> int:
    """Print the corrected bill and its changes; return the sign as `_print_bill` does."""
    participant, day = owner_of(key), parse_last_part(key)
    corrected_nano = credit.billed_nano + credit.change.total_nano
    typer.echo(
        f"corrected bill of {participant} for {day}: {due_text(corrected_nano, currency)}\n"
        f"as it was issued: {due_text(credit.billed_nano, currency)}\n"
        f"changes (+ means more {'to receive' if corrected_nano > 0 else 'to pay'}):"
    )
    sign = 1 if corrected_nano > 0 else -1
    # Corrections change no deposits, so this sum of a credit note has damages and fines alone.
    _print_parts(credit.change, sign, lost="Damages, fines")
    return sign


def print_allowances(key: str, statement: AllowanceStatement, currency: str) -> None:
    """Print a member's allowance statement for one carbon cycle."""
    _, member, scheme, cycle = key.split("/")
    flows, duty = statement.flows, statement.duty
    typer.echo(f"allowances of {member}, scheme {scheme}, cycle {cycle}:")
    for label, count in (
        ("allocated", flows.allocated),
        ("carried over", flows.carried),
        ("received", flows.received),
        ("sent", -flows.sent),
        ("surrendered", -flows.surrendered),
        ("cancelled", -flows.cancelled),
        ("lapsed", -flows.lapsed),
        ("kept for the next cycle", flows.banked),
    ):
        if count:
            typer.echo(f"  {label:<24} {count:>16}")
    before = f" with {duty.owed} from the cycle before" if duty.owed else ""
    typer.echo(
        f"emitted {grams(duty.emitted_ug)} g: {duty.due} due{before}, {statement.missing} missing"
    )
    for label, amount_nano in (
        ("traded", -statement.paid_nano),
        ("fine", -statement.fine_nano),
        ("share of others' fines", statement.share_nano),
    ):
        if amount_nano:
            typer.echo(f"  {label:<24} {money(amount_nano):>16} {currency}".rstrip())


def print_holding(key: str, holding: AllowanceHolding) -> None:
    """Print a member's current allowance holding and outstanding obligation."""
    _, member, scheme = key.split("/")
    duty, flows = holding.duty, holding.flows
    typer.echo(f"allowances of {member}, scheme {scheme}, now:")
    typer.echo(f"  {'held':<24} {flows.held:>16}")
    if holding.locked:
        typer.echo(f"  {'of them offered':<24} {holding.locked:>16}")
    if duty.known:
        typer.echo(f"  {'still to surrender':<24} {duty.due - flows.surrendered:>16}")
    elif duty.owed:
        typer.echo(f"  {'owed from before':<24} {duty.owed:>16}")


def due_text(total_nano: int, currency: str) -> str:
    """Format a bill's total as "you get" or "to pay", in cents and, if it differs, exactly.

    >>> due_text(5_658_261_552, "EUR"), due_text(-180_000_000, "EUR")
    ('you get 5.66 EUR (exactly 5.658261552)', 'to pay 0.18 EUR')
    """
    label = "you get" if total_nano > 0 else "to pay"
    whole, cents = divmod((abs(total_nano) + NANO_PER_CENT // 2) // NANO_PER_CENT, 100)
    text = f"{label} {whole}.{cents:02d} {currency}".rstrip()
    exact = money(abs(total_nano)).removeprefix("+")
    return f"{text} (exactly {exact})" if total_nano % NANO_PER_CENT else text


def _print_parts(
    bill: Bill, sign: int, lost: str = "Lost deposits", transfer_nano: int = 0
) -> None:
    """Print the non-zero parts of a bill, with `lost` as the label of `lost_deposits_nano`."""
    for name, energy, amount in PARTS:
        label = lost if amount == "lost_deposits_nano" else name
        energy_wh, nano = getattr(bill, energy) if energy else 0, getattr(bill, amount)
        nano -= transfer_nano if amount == "sales_nano" else 0
        if energy_wh or nano:
            shown = f"{energy_wh} Wh" if energy else ""
            typer.echo(f"  {label:<14} {shown:>12} {money(sign * nano):>16}")
    if transfer_nano:
        typer.echo(f"  {'Side payment':<27} {money(sign * transfer_nano):>16}")


def _print_fields(value: Wire, currency: str, left_out: Sequence[str] = ()) -> None:
    """Print any other value field by field."""
    for name in type(value).__struct_fields__:
        if name != "frontier" and name not in left_out:
            field = getattr(value, name)
            label, shown = name, str(plain(field))
            if name.endswith("_nano"):
                label, shown = name.removesuffix("_nano"), f"{money(field)} {currency}".rstrip()
            elif name.endswith("_wh"):
                label, shown = name.removesuffix("_wh"), f"{field} Wh"
            elif name.endswith("_ug"):
                label, shown = name.removesuffix("_ug") + " carbon", f"{grams(field)} g"
            typer.echo(f"  {label:<24} {shown:>20}")


def _line_text(line: BillLine, sign: int) -> str:
    from gridpact.ledger.billing.lines import is_transfer

    kind = "TRANSFER" if is_transfer(line) else line.kind.name
    when = time_text(line.slot_start_s)
    if not line.slot_start_s:  # a fee or tax of the whole bill
        when = " " * len(when)
    return (
        f"  {when}  {kind:<13} {line.energy_wh:>8} Wh  "
        f"{money(sign * line.amount_nano):>16}  {line.reference}"
    )


def _carbon_text(line: CarbonLine) -> str:
    used = line.physical
    text = (
        f"  {time_text(line.slot_start_s)}  used {used.load_wh:>7} Wh {grams(used.load_ug):>14} g"
    )
    if line.bought_wh + line.supplied_wh == 0:
        return text
    return f"{text}  bought {line.bought_wh:>6} Wh, from outside {line.supplied_wh:>6} Wh"


def plain(value: object) -> object:
    """Convert a value to JSON types: structs to objects and bytes to hexadecimal."""
    from msgspec import Struct

    if isinstance(value, Struct):
        return {name: plain(getattr(value, name)) for name in type(value).__struct_fields__}
    if isinstance(value, list | tuple):
        return [plain(item) for item in value]
    return value.hex() if isinstance(value, bytes) else value
