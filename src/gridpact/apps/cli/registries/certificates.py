"""`certificates`: show totals and matching scores, and exchange files with other registries."""

import sys
from collections.abc import Iterable, Sequence
from datetime import UTC
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import EXIT_FAILED_CHECK, print_json, print_rows, zone_from
from gridpact.apps.cli.proofs.audit import LedgerArgument, ledger_folder, open_ledger, signing_with
from gridpact.core.errors import InputError, Problem
from gridpact.core.files import OWNER_ONLY
from gridpact.core.output_files import write_output

if TYPE_CHECKING:
    from gridpact.core.model.certificate_rows import CertificateRow
    from gridpact.ledger.certificates.imports import Periods, Report
    from gridpact.ledger.kernel import Draft
    from gridpact.ledger.rules.interfaces import Rules
    from gridpact.node import LedgerStore
    from gridpact.node.signer.keyfile import SigningKey
    from gridpact.simulation.scenario.external_certificates import CertifiedPeriod

FORMS = ("energytag", "eu-go")
SHOWN_MAX = 20

FileArgument = Annotated[
    Path,
    typer.Argument(
        help="Another registry's export (CSV), in energytag or eu-go format.", show_default=False
    ),
]
ZoneOption = Annotated[
    str,
    typer.Option(
        help="Time zone of times without an offset, such as Europe/Vienna.", show_default=False
    ),
]

certificates = typer.Typer(
    name="certificates",
    help="Inspect a ledger's green certificates, and reconcile them with other registries.",
    no_args_is_help=True,
)


@certificates.command()
def show(
    ledger: LedgerArgument,
    hours: Annotated[
        bool,
        typer.Option(
            "--hours",
            help="Also show the matched share by hour of the day; with --json, for every hour.",
        ),
    ] = False,
    time_zone: Annotated[
        str, typer.Option(help="Time zone for --hours, such as Europe/Vienna.", show_default="UTC")
    ] = "",
    as_json: Json = False,
) -> None:
    """Show certificate totals by zone and day, and each member's matched share of consumption.

    Example: `gridpact ledger certificates show out/green`
    """
    from gridpact.apps.cli.registries.certificate_hours import hours_table, scores_json
    from gridpact.core.model.certificates import DailyUse, Zone, ZoneDay
    from gridpact.ledger.certificates.hourly_matching import matched_permille
    from gridpact.ledger.certificates.zone_totals import residual_wh
    from gridpact.ledger.kernel import owner_of

    zone = zone_from(time_zone) if time_zone else UTC
    with open_ledger(ledger) as store, store.one_moment():
        entries = [
            (key, entry.value)
            for name in ("zone", "zone-day", "use")
            for key, entry in store.read_entries(only=name)
        ]
    unit_wh = {
        key.split("/")[2]: value.scheme.certificate_wh
        for key, value in entries
        if isinstance(value, Zone)
    }
    sums = [
        {
            "zone": key.split("/")[1],
            "day": key.split("/")[2],
            **{name: getattr(source, name) for name in type(source).__struct_fields__},
            "residual_wh": residual_wh(source, unit_wh[key.split("/")[1]]),
        }
        for key, value in sorted(entries, key=lambda entry: entry[0])
        if isinstance(value, ZoneDay)
        for source in value.sources
    ]
    uses: dict[str, list[DailyUse]] = {}
    for key, value in entries:
        if isinstance(value, DailyUse):
            uses.setdefault(owner_of(key), []).append(value)
    scores = {name: matched_permille(uses[name]) for name in sorted(uses)}
    everybody = matched_permille(day for days in uses.values() for day in days)
    if as_json:
        more = scores_json(uses) if hours else {}
        whole = {"sums": sums, "matched_permille": everybody, "members_permille": scores}
        print_json(whole | more)
        return
    if not sums:
        typer.echo("this ledger has no certificates")
        return
    print_rows([list(sums[0]), *([str(value) for value in row.values()] for row in sums)])
    typer.echo(
        f"\nof all use {_format_percent(everybody)} is matched by certificates of the same slot"
    )
    known = [(score, name) for name, score in scores.items() if score is not None]
    for score, name in sorted(known, reverse=True)[:SHOWN_MAX]:
        typer.echo(f"  {name:<20} {_format_percent(score):>8}")
    if len(known) > SHOWN_MAX:
        typer.echo(f"  and {len(known) - SHOWN_MAX} more (--json shows all)")
    if hours:
        typer.echo()
        print_rows(hours_table((day for days in uses.values() for day in days), zone))


def _format_percent(permille: int | None) -> str:
    return "nothing" if permille is None else f"{permille // 10}.{permille % 10} %"


@certificates.command()
def devices(ledger: LedgerArgument, as_json: Json = False) -> None:
    """List the registered devices and their owners.

    This requires read access to the whole ledger.

    Example: `gridpact ledger certificates devices out/green`
    """
    from gridpact.ledger.certificates.devices import devices_by_owner

    _, draft = _load_state(ledger)
    rows = [
        {
            "device": name,
            "owner": owner,
            "meter": device.terms.meter,
            "technology": device.terms.technology,
            "capacity_w": device.terms.capacity_w,
            "location": device.terms.location,
            "zone": device.terms.zone,
        }
        for owner, mine in devices_by_owner(draft).items()
        for name, device in mine.items()
    ]
    rows.sort(key=lambda row: str(row["device"]))
    if as_json:
        print_json({"devices": rows})
    elif rows:
        print_rows([list(rows[0]), *([str(value) for value in row.values()] for row in rows)])
    else:
        typer.echo("this ledger has no devices")


@certificates.command()
def export(
    participant: Annotated[str, typer.Argument(help="Id of the participant.")],
    ledger: LedgerArgument,
    output: Annotated[Path, typer.Option("-o", "--output", help="CSV file to write.")],
    form: Annotated[str, typer.Option(help=f"File format: {', '.join(FORMS)}.")] = FORMS[0],
) -> None:
    """Export a participant's held and retired certificates, with one row per device and slot.

    Example: `gridpact ledger certificates export h0-a-008 out/green -o h0-a-008.csv`
    """
    from gridpact.simulation.scenario.certificate_files import certificates_csv

    if form not in FORMS:
        raise InputError([Problem("--form", f"{form!r} is not one of: {', '.join(FORMS)}")])
    rows = _list_certificates(ledger, participant)
    if not rows:
        raise InputError([Problem(participant, "holds no certificates and has retired none")])
    write_output(output, certificates_csv(rows, form), OWNER_ONLY)
    typer.echo(f"wrote {output}: {len(rows)} rows")


@certificates.command()
def compare(
    ledger: LedgerArgument,
    file: FileArgument,
    time_zone: ZoneOption = "",
    as_json: Json = False,
) -> None:
    """Find energy that is certified both on this ledger and in another registry.

    Devices are matched by id, and periods by overlap. Unknown device ids are listed. The exit code
    is 1 if any energy is certified twice.

    Example: `gridpact ledger certificates compare out/green official.csv`
    """
    from gridpact.ledger.certificates.keys import listed_key

    external = _group_by_device(_read_registry_file(file, time_zone))
    _, draft = _load_state(ledger)
    unknown = sorted(name for name in external if draft.entry(listed_key(name)) is None)
    if len(unknown) == len(external):
        raise _build_unknown_devices_error(file, unknown)
    twice: dict[str, int] = {}
    for row in _list_certificates(ledger, None):
        if row.device in external and external[row.device].meet(row.start_s, row.end_s):
            twice[row.device] = twice.get(row.device, 0) + row.count * row.certificate_wh
    if as_json:
        print_json({"ok": not twice, "twice_wh": dict(sorted(twice.items())), "unknown": unknown})
    elif not twice:
        known = len(external) - len(unknown)
        typer.echo(
            f"none of the energy in {file.name} has certificates on this ledger; compared "
            f"devices: {known}"
        )
    for device, energy_wh in sorted(twice.items()) if not as_json else ():
        typer.echo(f"{device}: {energy_wh} Wh have certificates here and in {file.name}")
    if unknown and not as_json:
        typer.echo(f"not registered here: {', '.join(unknown[:SHOWN_MAX])}")
    if twice:
        sys.exit(EXIT_FAILED_CHECK)


@certificates.command("import")
def import_file(
    ledger: LedgerArgument,
    file: FileArgument,
    seed: Annotated[
        int | None,
        typer.Option(help="The scenario's seed, from which a simulated ledger's keys derive."),
    ] = None,
    key: Annotated[
        Path | None,
        typer.Option(help="The issuer's key file, instead of --seed.", show_default=False),
    ] = None,
    time_zone: ZoneOption = "",
    as_json: Json = False,
) -> None:
    """Withdraw the certificates of energy that another registry has officially certified.

    The issuer signs the withdrawal, and that energy receives no further certificates here.
    Certificates that members already bought or retired stay valid, and are deducted from the
    device's future certificates. Rows marked as internal claims change nothing.

    Example: `gridpact ledger certificates import out/green official.csv --seed 20160609`
    """
    from gridpact.ledger.certificates.imports import official_energy

    signing = signing_with(seed, key)
    periods = [period for period in _read_registry_file(file, time_zone) if period.official]
    if not periods:
        text = (
            "has only internal claims, which withdraw no certificates; use `compare` to "
            "find overlaps"
        )
        raise InputError([Problem(file.name, text)])
    rules, draft = _load_state(ledger)
    official = official_energy(rules, draft, _group_by_device(periods))
    if not official.known:
        raise _build_unknown_devices_error(file, official.unknown)
    in_force = _send(ledger_folder(ledger), draft, official.reports, signing)
    _, after = _load_state(ledger)
    devices = {report.payload.device for report in official.reports}
    sums = {
        "devices": len(devices),
        "device_days": len(official.reports),
        "withdrawn": _count_withdrawn(after) - _count_withdrawn(draft),
        "deficit_wh": _deficit_wh(after) - _deficit_wh(draft),
    }
    if as_json:
        more = {"unknown": official.unknown, "waiting": official.waiting, "in_force": in_force}
        print_json({**sums, **more})
        return
    if not official.reports:
        typer.echo("nothing new: all of this energy was already reported")
    elif in_force:
        typer.echo(
            f"{sums['withdrawn']} certificates of {len(devices)} devices withdrawn; "
            f"{sums['deficit_wh']} Wh were sold or used and count against their next certificates"
        )
    else:
        typer.echo(f"reported energy of {len(devices)} devices; in force from the next phase on")
    if official.unknown:
        typer.echo(f"not registered here: {', '.join(official.unknown[:SHOWN_MAX])}")
    if official.waiting:
        typer.echo("some periods end after the last final slot; import the file again later")


def _build_unknown_devices_error(file: Path, unknown: Sequence[str]) -> InputError:
    text = f"none of its devices is registered here, such as {unknown[0]!r}; write the "
    return InputError([Problem(file.name, f"{text}ids that devices have on this ledger")])


def _read_registry_file(file: Path, time_zone: str) -> list[CertifiedPeriod]:
    """Read a file exported by another registry."""
    from gridpact.simulation.scenario.external_certificates import read_certified

    return read_certified(file, zone_from(time_zone) if time_zone else None)


def _group_by_device(certified: Iterable[CertifiedPeriod]) -> dict[str, Periods]:
    from gridpact.ledger.certificates.imports import Periods

    intervals: dict[str, list[tuple[int, int]]] = {}
    for period in certified:
        intervals.setdefault(period.device, []).append((period.start_s, period.end_s))
    return {device: Periods(periods) for device, periods in intervals.items()}


def _find_signer(draft: Draft, issuer: str, signing: SigningKey | int) -> str:
    """Return a zone's issuer, or in a real market whichever issuer has the key."""
    from gridpact.core.model import Role
    from gridpact.ledger.rules.essential_roles import read_parties

    # The zone names the node that opened it, which may since have lost its seat.
    if not isinstance(signing, int) and any(
        key.startswith("terms/") for key in draft.state.entries
    ):
        for name, party in read_parties(draft).items():
            if party.roles & Role.ISSUER and party.public_key == signing.public:
                return name
    return issuer


def _send(ledger: Path, draft: Draft, reports: Sequence[Report], signing: SigningKey | int) -> bool:
    """Submit signed reports of official certification; return whether they are in effect yet."""
    from gridpact.core.model import OPERATOR
    from gridpact.ledger.rules.transactions import Kind
    from gridpact.node.client.submission import barrier, runs_by_itself
    from gridpact.node.client.submitter import TransactionRequest
    from gridpact.simulation.outsourcing.parent_chain import author, submit_checked

    if not reports:
        return True
    entries = draft.state.entries
    issuers = {report.issuer for report in reports}
    authors = {
        name: author(entries, _find_signer(draft, name, signing), signing) for name in issuers
    }
    written = [
        TransactionRequest(
            authors[report.issuer], Kind.REPORT_OFFICIAL, report.body, report.payload
        )
        for report in reports
    ]
    at_once = isinstance(signing, int) and not runs_by_itself(ledger)
    if at_once:
        written.append(barrier(entries, author(entries, OPERATOR, signing)))
    submit_checked(ledger, written)
    return at_once


def _count_withdrawn(draft: Draft) -> int:
    """Count the certificates that were ever withdrawn."""
    from gridpact.core.model.certificates import ZoneDay

    values = (entry.value for entry in draft.state.entries.values())
    return sum(
        source.withdrawn
        for value in values
        if isinstance(value, ZoneDay)
        for source in value.sources
    )


def _deficit_wh(draft: Draft) -> int:
    """Return the total deficit that will be deducted from the devices' future certificates."""
    from gridpact.core.model.certificates import Device

    values = (entry.value for entry in draft.state.entries.values())
    return sum(value.deficit_wh for value in values if isinstance(value, Device))


def _load_state(ledger: Path) -> tuple[Rules, Draft]:
    """Return the rules and the state of a ledger."""
    with open_ledger(ledger) as store, store.one_moment():
        return _read_state(store)


def _read_state(store: LedgerStore, *, with_archive: bool = False) -> tuple[Rules, Draft]:
    from gridpact.community.ledger.disk import MEMBER_SLOTS
    from gridpact.ledger.app.transaction_types import LEAVES, rules_of
    from gridpact.ledger.kernel import Draft, State
    from gridpact.node.storage.state_ranges import decode_rows, stream_archived, stream_live_except

    rows = list(stream_live_except(store, MEMBER_SLOTS))
    for name in ("certificates", "final-slots", "use") if with_archive else ():
        rows += stream_archived(store, f"{name}/")
    state = State(LEAVES.values())
    for key, entry in decode_rows(store, rows, {}):
        state.put(key, entry)
    return rules_of(store.genesis), Draft(state, 0)


def _list_certificates(ledger: Path, participant: str | None) -> list[CertificateRow]:
    """Return the certificates of a participant, or of all."""
    from gridpact.core.codec import decode
    from gridpact.core.model.certificates import UseLine, drop_withdrawn
    from gridpact.ledger.certificates.export_rows import rows_of
    from gridpact.ledger.kernel import owner_of

    with open_ledger(ledger) as store, store.one_moment():
        rules, draft = _read_state(store, with_archive=True)
        state = draft.state
        owners = [owner_of(key) for key in state.group("account")]
        if participant is not None and participant not in owners:
            raise InputError([Problem(participant, "is not a participant of this ledger")])
        rows: list[CertificateRow] = []
        for owner in owners if participant is None else [participant]:
            lines = [
                line
                for key in sorted(state.entries)
                if key.startswith(f"use/{owner}/")
                for line in drop_withdrawn(
                    [decode(UseLine, row.data) for row in store.documents(key)]
                )
            ]
            rows += rows_of(rules, draft, owner, lines)
    return rows
