"""The options with which `community init` and `community move` found a market."""

import os
import re
import shlex
from datetime import datetime
from pathlib import Path
from types import SimpleNamespace
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.instructions import parse_value
from gridpact.apps.server import MANAGED
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.actions.founding import Founding
    from gridpact.community.trading.validators import Consortium
    from gridpact.ledger.rules.genesis import Genesis

_TRADING, _VALIDATORS = "Trading", "Validators"

Start = Annotated[
    datetime | None,
    typer.Option(
        formats=["%Y-%m-%d"],
        help="First trading day. Default: tomorrow.",
        rich_help_panel=_TRADING,
    ),
]
SlotMinutes = Annotated[
    int, typer.Option(help="Length of a slot; it divides an hour.", rich_help_panel=_TRADING)
]
Readings = Annotated[
    str,
    typer.Option(
        help="Readings that are billed: the grid operator's files, or members' devices.",
        metavar="files|devices",
        rich_help_panel=_TRADING,
    ),
]
Terms = Annotated[
    list[str] | None,
    typer.Option(
        metavar="KEY=VALUE",
        help="A price or time, such as retail=30; see `community terms`.",
        rich_help_panel=_TRADING,
    ),
]
Rules = Annotated[
    list[str] | None,
    typer.Option(
        metavar="KEY=VALUE",
        help="A rule of the market design, such as fine_permille=500.",
        rich_help_panel=_TRADING,
    ),
]
Certificates = Annotated[
    str | None,
    typer.Option(
        metavar="SCHEME",
        help="Issue green certificates: granular, eu-go or cn-gec.",
        rich_help_panel=_TRADING,
    ),
]
Carbon = Annotated[
    float | None,
    typer.Option(
        metavar="GRAMS",
        help="Allocate carbon, with this much CO2 per kWh from the grid.",
        rich_help_panel=_TRADING,
    ),
]
Allowances = Annotated[
    str | None,
    typer.Option(
        metavar="KG",
        help="Give each member carbon allowances for this much CO2 per day; needs --carbon. "
        "See `community allowances`.",
        rich_help_panel=_TRADING,
    ),
]
Grid = Annotated[
    str | None,
    typer.Option(
        metavar="MODEL",
        help="Grid model for the map, carbon and limits, such as pandapower:FILE or csv:FOLDER.",
        rich_help_panel=_TRADING,
    ),
]
GridLimits = Annotated[
    bool,
    typer.Option(
        "--grid-limits",
        help="Limit members' export and import where the grid would be overloaded.",
        rich_help_panel=_TRADING,
    ),
]
Rehearsal = Annotated[
    str | None,
    typer.Option(
        metavar="stepped|SPEED",
        help="Rehearse on a clock that moves only with `gridpact community advance`, or at "
        "this many times real speed.",
        rich_help_panel=_TRADING,
    ),
]
Validators = Annotated[
    list[Path] | None,
    typer.Option(
        metavar="FILE",
        help="A partner validator's file from `community candidate`. The first one becomes "
        "the standby market operator.",
        rich_help_panel=_VALIDATORS,
    ),
]
LocalValidators = Annotated[
    int | None,
    typer.Option(
        min=2,
        max=16,
        help="Create this many validators on this machine, for a trial.",
        rich_help_panel=_VALIDATORS,
    ),
]
Engine = Annotated[
    str | None,
    typer.Option(
        help="Consensus engine. Default: that of the candidate files, or pbft.",
        rich_help_panel=_VALIDATORS,
    ),
]
Voting = Annotated[
    str,
    typer.Option(
        metavar="fixed|scores|ballots|delegates",
        help="Validators' votes on blocks: equal, weighted by their members' scores, elected by "
        "ballots, or elected by ballots that count by score.",
        rich_help_panel=_VALIDATORS,
    ),
]
Witness = Annotated[
    str | None,
    typer.Option(
        metavar="NAME",
        help="The partner validator that confirms the readings from its own copy of the grid "
        "operator's files, before they are billed.",
        rich_help_panel=_VALIDATORS,
    ),
]
Host = Annotated[
    str,
    typer.Option(
        help="Host name or address at which the other validators reach this node.",
        rich_help_panel=_VALIDATORS,
    ),
]
Port = Annotated[
    int,
    typer.Option(
        min=1,
        max=65_535,
        help="Port on which this node accepts the other validators. With --local-validators, "
        "the first of two ports for each; by default they take free ones.",
        rich_help_panel=_VALIDATORS,
    ),
]


def list_given(command: typer.Context) -> set[str]:
    """Return the names of the parameters that were given."""
    sources = {name: command.get_parameter_source(name) for name in command.params}
    return {name for name, source in sources.items() if source and source.name != "DEFAULT"}


def check_options(command: typer.Context, market: str) -> Iterator[Problem]:
    """Report options that are wrong, or that were given and would have no effect."""
    from gridpact.community.modes.lookup import find_mode
    from gridpact.core.model.certificate_schemes import SCHEMES

    given, values = list_given(command), command.params
    has_market = find_mode(market).has_market
    for option in command.command.params:
        if option.name not in given:
            continue
        if option.name == "key" and has_market:
            yield Problem("--key", "applies only to sharing; leave it out")
        elif getattr(option, "rich_help_panel", None) == _TRADING and not has_market:
            yield Problem(option.opts[0], "applies only if members trade; add --market auction")
        elif option.name == "port" and (values["local_validators"] or 1) > 1:
            continue
        elif option.name in {"host", "port"} and not values["validator"]:
            yield Problem(option.opts[0], "applies only with --validator; leave it out")
        elif option.name == "readings":
            readings = values["readings"]
            if parse_assignments(values["term"] or ()).get("readings", readings) != readings:
                yield Problem("--readings", "contradicts --term readings; give only one of them")
    if (scheme := values["certificates"]) not in {None, *SCHEMES}:
        yield Problem("--certificates", f"{scheme!r} is not one of: {', '.join(SCHEMES)}")


def read_founding(command: typer.Context, market: str) -> Founding:
    """Return the settings of a new market from a command's options, or raise InputError."""
    from gridpact.community.actions.founding import Founding
    from gridpact.community.trading.validators import Consortium
    from gridpact.node.candidacy import read_candidate

    values = SimpleNamespace(**command.params)
    # A witness needs files, so a move with one does not keep a market's devices.
    has_source = values.witness or "readings" in list_given(command)
    source = {"readings": values.readings} if has_source else {}
    candidates = [read_candidate(Path(path)) for path in values.validator or ()]
    local_partners = (values.local_validators or 1) - 1
    default_engine = "pbft" if local_partners else "embedded"
    if candidates:
        default_engine = candidates[0].engine
    return Founding(
        mechanism=market,
        first_day=values.start.date() if values.start else None,
        slot_minutes=values.slot_minutes,
        terms=source | parse_assignments(values.term or ()),
        rules={k: parse_value(text) for k, text in parse_assignments(values.rule or ()).items()},
        rehearsal_speed=_parse_speed(values.rehearsal),
        grid_g_per_kwh=values.carbon,
        grid=values.grid or "",
        grid_limits=bool(command.params.get("grid_limits")),
        consortium=Consortium(
            values.engine or default_engine,
            candidates,
            local_partners,
            values.host,
            values.port,
            values.voting,
            has_fixed_ports="port" in list_given(command),
            witness=values.witness or "",
        ),
    )


def parse_assignments(texts: Sequence[str]) -> dict[str, str]:
    """Split `KEY=VALUE` arguments, or raise InputError."""
    if wrong := [text for text in texts if "=" not in text]:
        raise InputError([Problem(text, "write KEY=VALUE, such as retail=30") for text in wrong])
    pairs = (text.split("=", 1) for text in texts)
    return {key.strip().replace("-", "_"): value.strip() for key, value in pairs}


def _parse_speed(text: str | None) -> int | None:
    if text is None or text == "stepped":
        return None if text is None else 0
    if not re.fullmatch("[1-9][0-9]{0,8}", text):
        raise InputError(
            [Problem("--rehearsal", f"{text!r} is neither `stepped` nor a speed such as 60")]
        )
    return int(text)


def describe_market(genesis: Genesis) -> Iterator[str]:
    """Describe a new market and its terms; nothing if members do not trade."""
    from gridpact.community.trading.terms import check_low_prices, format_terms, join_terms

    market, terms = genesis.markets[0], genesis.terms[0]
    if not terms.has_trading:
        return
    kind = "market" if genesis.rehearsal is None else "rehearsal"
    minutes = market.slot_length_s // 60
    yield f"{market.mechanism} {kind} from {terms.first_day}, in slots of {minutes} min"
    yield f"terms: {join_terms(format_terms(terms))}"
    yield "prices are in cents per kWh"
    yield from (f"! {warning}" for warning in check_low_prices(terms))
    if market.carbon is not None:
        yield f"carbon: {market.carbon.supplier_mg_per_kwh / 1000:g} g of CO2 per kWh from the grid"


def describe_validators(consortium: Consortium) -> Iterator[str]:
    """Describe a new ledger's validators, so that the office can check the files it was sent."""
    from gridpact.ledger.rules.seats import compute_threshold
    from gridpact.ledger.rules.witness import VALIDATORS_MIN
    from gridpact.node.membership.quorum import has_quorum

    if not (founders := consortium.list_founders()):
        return
    names = [founder.name for founder in founders]
    weights, count = dict.fromkeys(names, 1), len(names)
    quorum = next(
        n for n in range(1, count + 1) if has_quorum(consortium.engine, weights, names[:n])
    )
    yield (
        f"{count} validators on {consortium.engine}: {quorum} must run, "
        f"and {compute_threshold(count)} must approve a proposal"
    )
    yield f"{names[1]} is the standby, which takes over the duties of the office's node if it fails"
    if consortium.witness:
        yield (
            f"{consortium.witness} is the witness, which confirms the readings before they are "
            "billed; see `gridpact manual witness`"
        )
        yield "it gets the key of the pseudonyms, so it can tell whose metering points they are"
    else:
        yield "without a witness, the office alone decides which readings are billed"
        yield (
            f"with {VALIDATORS_MIN} or more validators, a partner can confirm them: give "
            "--witness NAME when founding, or to `gridpact validator proposal new`"
        )
    yield from consortium.describe_voting()
    if consortium.candidates:
        yield f"  {names[0]} at {consortium.host}:{consortium.port} is the office's node"
        for partner in consortium.candidates:
            fingerprint = partner.to_admission().compute_fingerprint()
            yield f"  {partner.name} at {partner.host}:{partner.port}, fingerprint {fingerprint}"
        yield "ask each validator's administrator for the fingerprint of its candidate file"


def describe_nodes(folder: Path, consortium: Consortium, genesis: Genesis) -> Iterator[str]:
    """Describe the commands that start a new ledger's nodes."""
    from gridpact.community.office import node_command
    from gridpact.community.trading.validators import locate_local_validators
    from gridpact.ledger.app.genesis_files import genesis_hash

    node = node_command(folder, genesis)
    if consortium.candidates:
        yield f"chain {genesis_hash(genesis).hex()}"
    if MANAGED in os.environ:
        return
    if consortium.candidates:
        yield f"send {folder / 'genesis.json'} to the partner validators"
        yield "each runs `gridpact community join FOLDER --genesis genesis.json`, then its node"
        if genesis.rehearsal is not None:
            yield (
                "! keys are valid for one network only, so the real network needs new "
                "candidate folders and files"
            )
        yield "start your own validator first:"
        yield f"  {node}"
    elif consortium.local_partners:
        partners = locate_local_validators(folder if folder.name else folder.resolve())
        yield "start the validators first:"
        yield f"  {node}"
        for partner in genesis.validators[1:]:
            yield "  " + shlex.join(["gridpact", "node", str(partners / partner.party)])
    else:
        when = "from now on" if genesis.succession else "once members are admitted"
        yield f"{when}, `{node}` runs the market"
