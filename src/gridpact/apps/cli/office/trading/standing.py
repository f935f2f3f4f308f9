"""`community standing`: members' scores, contracts, damages and fines."""

from datetime import datetime
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.commands import Folder, open_office
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json, print_rows
from gridpact.core.errors import InputError, Problem
from gridpact.core.text.amounts import kwh_text, money_fixed, percent_text

if TYPE_CHECKING:
    from collections.abc import Iterator, Mapping

    from gridpact.community.office import Office
    from gridpact.community.views.trading.score_parts import Score
    from gridpact.community.views.trading.standing import Penalty, Period, Standing

_POINT_MICRO = 1_000_000


def standing(
    folder: Folder,
    member: Annotated[
        str, typer.Argument(help="Name, number or e-mail address of a member. Default: all.")
    ] = "",
    period: Annotated[
        str, typer.Option(help="Billing period, such as 2026-11. Default: the next to invoice.")
    ] = "",
    as_json: Json = False,
) -> None:
    """Show members' scores, damages and fines; for one member also their causes and its contracts.

    Example: `gridpact community standing sonnfeld "Sun GmbH"`
    """
    from gridpact.community.members.directory import person_named, read_people
    from gridpact.community.office import LEDGER
    from gridpact.community.views.trading.standing import read_standing
    from gridpact.operations.view import read_ledger

    office, people = open_office(folder), read_people(folder)
    chosen = _choose_period(office, period)
    names = {person.id: person.member.name for person in people if not person.is_forgotten}
    members = [person_named(people, member, "MEMBER").id] if member else names
    with read_ledger(folder / LEDGER) as view:
        standings = [read_standing(view, own, chosen.days if chosen else []) for own in members]
    if as_json:
        print_json(
            {
                "period": chosen and chosen.name,
                "invoiced": bool(chosen and chosen.is_invoiced),
                "members": [_encode(office, own, names) for own in standings],
            }
        )
        return
    if chosen is None:
        typer.echo("No day is settled yet.")
    else:
        state = "invoiced" if chosen.is_invoiced else "not invoiced yet"
        typer.echo(f"{chosen.name}, {chosen.days[0]} to {chosen.days[-1]}: {state}")
    typer.echo(f"amounts in {office.settings.currency}, without VAT; + is in the member's favour")
    header = "member", "score", "contracts kWh", "fulfilled", "damages", "fines", "balance"
    print_rows([header, *(_format_row(own, names) for own in standings)])
    for line in _describe(office, standings[0], names) if member else ():
        typer.echo(line)


def _choose_period(office: Office, name: str) -> Period | None:
    from gridpact.community.views.trading.standing import (
        find_next_invoiced,
        has_standings,
        list_periods,
    )

    if not has_standings(office):
        text = (
            "has no scores; they need `--market bilateral`, `--market microgrid --rule "
            "deviations=true` or `--voting` at `community init` or `community move`"
        )
        raise InputError([Problem(str(office.folder), text)])
    periods = {period.name: period for period in list_periods(office, office.view)}
    if name and name not in periods:
        text = f"{name!r} has no days with details; choose one of: {', '.join(periods) or 'none'}"
        raise InputError([Problem("--period", text)])
    return periods[name] if name else find_next_invoiced(list(periods.values()))


def _format_points(micro: int) -> str:
    return f"{micro / _POINT_MICRO:.1f}"


def _format_money(amount_nano: int) -> str:
    return money_fixed(amount_nano, 2, signed=True)


def _format_row(own: Standing, names: Mapping[str, str]) -> list[str]:
    sums = own.sums_nano
    return [
        names.get(own.member, own.member),
        _format_points(own.score.points_micro),
        kwh_text(own.contracted_wh),
        percent_text(own.fulfilled_wh, own.contracted_wh),
        _format_money(sums["damages_paid"] + sums["damages_received"]),
        _format_money(sums["fines"] + sums["fine_shares"]),
        _format_money(own.total_nano),
    ]


def _describe(office: Office, own: Standing, names: Mapping[str, str]) -> Iterator[str]:
    for title, score in (("score", own.score), ("composite score", own.composite)):
        if score is not None:
            yield f"{title}: {_format_points(score.points_micro)}"
            for part in score.parts:
                points, most = _format_points(part.points_micro), _format_points(part.max_micro)
                yield f"  {part.name}: {points} of {most}. {part.explanation}"
    if own.contracts:
        yield f"open contracts, for which {money_fixed(own.reserved_nano, 2)} are reserved:"
    for day, is_sale, other, energy_wh in own.contracts:
        verb = "sells {} kWh to {}" if is_sale else "buys {} kWh from {}"
        yield f"  {day} " + verb.format(kwh_text(energy_wh), names.get(other, other))
    for day, is_final, result, penalties in own.days:
        heading = f"{day}" if is_final else f"{day}, not final"
        if result is not None:
            before, after = map(_format_points, (result.before_micro, result.after_micro))
            heading += f": credit {before} to {after}"
            if result.restored_micro:
                heading += f", {_format_points(result.restored_micro)} restored by a correction"
        yield heading
        for penalty in penalties:
            times = " to ".join(f"{time:%H:%M}" for time in _list_times(office, penalty))
            label = penalty.kind.replace("_", " ") + (f", {times}" if times else "")
            note = " (corrected)" if penalty.is_corrected and not times else ""
            yield f"  {_format_money(penalty.amount_nano)} {label}: {penalty.explain(names)}{note}"


def _list_times(office: Office, penalty: Penalty) -> list[datetime]:
    times_s = (penalty.shortfall.start_s, penalty.end_s) if penalty.shortfall else ()
    return [datetime.fromtimestamp(time_s, office.settings.zone) for time_s in times_s]


def _encode_score(score: Score) -> dict[str, object]:
    parts = {
        part.name: {"value_micro": part.value_micro, "max_micro": part.max_micro}
        for part in score.parts
    }
    return {"points_micro": score.points_micro, "parts": parts}


def _encode_penalty(
    office: Office, penalty: Penalty, names: Mapping[str, str]
) -> dict[str, object]:
    encoded: dict[str, object] = {
        "kind": penalty.kind,
        "amount_nano": penalty.amount_nano,
        "corrected": penalty.is_corrected,
        "reason": str(penalty.explain(names)),
    }
    if (item := penalty.shortfall) is None:
        return encoded
    start, end = _list_times(office, penalty)
    return encoded | {
        "start": start.isoformat(),
        "end": end.isoformat(),
        "debtor": item.debtor,
        "creditor": item.creditor,
        "contracted_wh": item.contracted_wh,
        "missing_wh": item.missing_wh - item.excused_wh,
        "price_micro_per_kwh": item.price_micro_per_kwh,
    }


def _encode(office: Office, own: Standing, names: Mapping[str, str]) -> dict[str, object]:
    from msgspec.structs import asdict

    return {
        "member": own.member,
        "name": names.get(own.member),
        "score": _encode_score(own.score),
        "composite": own.composite and _encode_score(own.composite),
        "contracts": [item._asdict() | {"day": str(item.day)} for item in own.contracts],
        "reserved_nano": own.reserved_nano,
        "total_nano": own.total_nano,
        "days": [
            {
                "day": str(day.day),
                "final": day.is_final,
                "result": day.result and asdict(day.result),
                "penalties": [_encode_penalty(office, item, names) for item in day.penalties],
            }
            for day in own.days
        ],
    }
