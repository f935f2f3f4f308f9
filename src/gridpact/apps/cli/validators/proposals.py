"""`proposal`: change terms, fees, roles, rules and validators by joint approval."""

from datetime import datetime
from pathlib import Path
from typing import TYPE_CHECKING, Annotated

import typer

from gridpact.apps.cli.office.final_copy import copy_afterwards
from gridpact.apps.cli.options import Json
from gridpact.apps.cli.output import print_json
from gridpact.core.errors import InputError, Problem

if TYPE_CHECKING:
    from gridpact.community.governance.drafts import ProposalDraft
    from gridpact.community.governance.summaries import ProposalSummary
    from gridpact.node.signer.keyfile import SigningKey

proposal = typer.Typer(
    name="proposal", help="Propose, list and approve changes of terms, fees, roles and validators."
)
_TIMES = ["%Y-%m-%d", "%Y-%m-%dT%H:%M"]
Folder = Annotated[Path, typer.Argument(help="Folder of a validator or a community.")]
Number = Annotated[int, typer.Argument(help="Number of the proposal, as `list` shows it.")]
Key = Annotated[
    Path | None,
    typer.Option(help="Key file of the validator's party. Default: the folder's duty-key.json."),
]
Texts = list[str] | None


@proposal.command()
def new(
    folder: Folder,
    term: Annotated[
        Texts, typer.Option(metavar="KEY=VALUE", help="A market term, such as network_fee=4.")
    ] = None,
    admit: Annotated[
        list[Path] | None, typer.Option(metavar="FILE", help="Candidate file of a new validator.")
    ] = None,
    remove: Annotated[Texts, typer.Option(metavar="NAME", help="A validator to remove.")] = None,
    grant: Annotated[
        Texts, typer.Option(metavar="PARTY=ROLE", help="Grant a role, such as coop=operator.")
    ] = None,
    revoke: Annotated[Texts, typer.Option(metavar="PARTY=ROLE", help="Revoke a role.")] = None,
    replace_key: Annotated[
        Texts, typer.Option(metavar="PARTY=KEY", help="A party's new public key, in hexadecimal.")
    ] = None,
    rules: Annotated[int, typer.Option(min=0, help="The next version of the rules.")] = 0,
    fees: Annotated[
        bool, typer.Option("--fees", help="The members' fees as community.toml has them now.")
    ] = False,
    prices: Annotated[
        bool,
        typer.Option(
            "--prices", help="A sharing community's prices as community.toml has them now."
        ),
    ] = False,
    limit: Annotated[
        str | None,
        typer.Option(
            metavar="AMOUNT",
            help="Approval threshold: the sum of a member's other bookings in 30 days that needs "
            "no second validator.",
        ),
    ] = None,
    deputy: Annotated[
        str | None,
        typer.Option(metavar="NAME=KEY", help="The office's deputy, with its public deputy key."),
    ] = None,
    no_deputy: Annotated[bool, typer.Option("--no-deputy", help="Remove the deputy.")] = False,
    witness: Annotated[
        str | None,
        typer.Option(
            metavar="NAME", help="The partner that confirms the readings before they are billed."
        ),
    ] = None,
    no_witness: Annotated[bool, typer.Option("--no-witness", help="Remove the witness.")] = False,
    vat: Annotated[
        bool, typer.Option("--vat", help="The VAT status as community.toml has it now.")
    ] = False,
    allowances: Annotated[
        Texts,
        typer.Option(metavar="KEY=VALUE", help="A term of carbon allowances, such as per_day=2.5."),
    ] = None,
    hand_over: Annotated[
        bool, typer.Option("--hand-over", help="Hand the office to the deputy.")
    ] = False,
    admit_community: Annotated[
        list[Path] | None,
        typer.Option(metavar="FILE", help="On a parent chain: a file of `ledger parent request`."),
    ] = None,
    expel: Annotated[
        Texts, typer.Option(metavar="NAME", help="On a parent chain: a community to expel.")
    ] = None,
    start: Annotated[
        datetime | None,
        typer.Option(
            "--from",
            formats=_TIMES,
            metavar="TIME",
            help="First day of new terms. Other changes wait until this day or time, such as "
            "2027-04-01T06:00; by default they take effect once approved.",
        ),
    ] = None,
    expires: Annotated[
        datetime | None,
        typer.Option(
            formats=_TIMES,
            metavar="TIME",
            help="Time at which the proposal expires. Default: after 14 days.",
        ),
    ] = None,
    reason: Annotated[str, typer.Option(help="A public explanation for the voters.")] = "",
    key: Key = None,
    as_json: Json = False,
) -> None:
    """Make a proposal, which counts as this validator's approval.

    It takes effect once more than two thirds of the validators have approved it. Repeat or combine
    options for changes that must happen together; some, such as terms, need their own proposal.

    Example: `gridpact validator proposal new sonnfeld --term network_fee=4 --from 2027-04-01`
    """
    from gridpact.apps.cli.office.trading.market_options import parse_assignments
    from gridpact.community.actions.governance.voting import submit_proposal
    from gridpact.community.governance.child_requests import build_expulsion, read_request
    from gridpact.community.governance.drafts import ProposalDraft
    from gridpact.community.governance.oversight_drafts import OversightDraft
    from gridpact.community.governance.policy_drafts import PolicyDraft
    from gridpact.node.candidacy import read_candidate

    deputies = _split_pairs("--deputy", None if deputy is None else [deputy], "coop=3f9a...")
    policy = PolicyDraft(
        fees_of=folder if fees else None,
        limit=limit,
        deputy=next(iter(deputies), None),
        removes_deputy=no_deputy,
        allowances=parse_assignments(allowances or []) or None,
    )
    draft = ProposalDraft(
        terms=parse_assignments(term or []),
        grant=_split_pairs("--grant", grant, "coop=operator"),
        revoke=_split_pairs("--revoke", revoke, "coop=operator"),
        keys=_split_pairs("--replace-key", replace_key, "office=3f9a..."),
        admit=[read_candidate(path) for path in admit or ()],
        remove=remove or (),
        rules=rules,
        hands_over=hand_over,
        policy=policy,
        prices_of=folder if prices else None,
        communities=[*map(read_request, admit_community or ()), *map(build_expulsion, expel or ())],
        start=start,
        expiry=expires,
        reason=reason,
        oversight=OversightDraft(
            witness=witness or "", removes_witness=no_witness, vat_of=folder if vat else None
        ),
    )
    with copy_afterwards(folder):
        duty_key = open_duty_key(folder, key)
        notes = _list_binding_prices(folder, draft)  # The proposal may change the terms at once.
        summary = submit_proposal(folder, duty_key, draft)
    print_proposals([summary], as_json=as_json)
    for note in notes:
        typer.echo(note, err=as_json)


def _list_binding_prices(folder: Path, draft: ProposalDraft) -> list[str]:
    """Name the members' stored prices that start to bind. Only the office's folder has them."""
    from gridpact.community.office import LEDGER, SETTINGS, Office
    from gridpact.community.trading.own_price_checks import list_binding_prices
    from gridpact.ledger.governance.types import Propose
    from gridpact.ledger.rules.own_prices import do_prices_bind
    from gridpact.operations.view import read_ledger

    if "supplier_prices" not in draft.terms or not (folder / SETTINGS).is_file():
        return []
    with read_ledger(folder / LEDGER) as view:
        request = draft.build(view)
    if not isinstance(request, Propose):
        return []
    office = Office.open(folder)
    first = request.changes.terms[0]
    if do_prices_bind(office.terms.at(first.start_s)):
        return []
    return [str(finding) for finding in list_binding_prices(office, first)]


@proposal.command("list")
def list_(folder: Folder, as_json: Json = False) -> None:
    """Show the open and the recent proposals with their votes, and the office's policy.

    Example: `gridpact validator proposal list sonnfeld`
    """
    from gridpact.community.governance.policy_texts import summarize_policy
    from gridpact.community.governance.rules_warnings import summarize_for_voter
    from gridpact.node.candidacy import require_started
    from gridpact.node.membership.layout import LEDGER
    from gridpact.operations.separation import find_exposure
    from gridpact.operations.view import read_ledger

    require_started(folder)
    with read_ledger(folder / LEDGER) as view:
        summaries, policy = summarize_for_voter(folder, view), summarize_policy(view)
        exposure = find_exposure(view)
    if as_json:
        proposals = [_to_json(summary) for summary in summaries]
        print_json({"proposals": proposals, "policy": policy and policy.to_json()})
        return
    print_proposals(summaries)
    if policy:
        typer.echo("\n  ".join(["the office's policy:", *map(str, policy.describe())]))
    if exposure:
        typer.echo(f"! {exposure.describe(folder)}")


@proposal.command()
def approve(folder: Folder, number: Number, key: Key = None, as_json: Json = False) -> None:
    """Approve a proposal. Read it first with `list`.

    Example: `gridpact validator proposal approve stadtwerk 1`
    """
    from gridpact.community.actions.governance.voting import cast_vote

    with copy_afterwards(folder):
        summary = cast_vote(folder, open_duty_key(folder, key), number, approves=True)
    print_proposals([summary], as_json=as_json)


@proposal.command()
def reject(folder: Folder, number: Number, key: Key = None, as_json: Json = False) -> None:
    """Reject a proposal, take an approval back, or withdraw your own proposal.

    Example: `gridpact validator proposal reject stadtwerk 1`
    """
    from gridpact.community.actions.governance.voting import cast_vote

    with copy_afterwards(folder):
        summary = cast_vote(folder, open_duty_key(folder, key), number, approves=False)
    print_proposals([summary], as_json=as_json)


def print_proposals(summaries: list[ProposalSummary], *, as_json: bool = False) -> None:
    """Print proposals as text, or as one JSON object."""
    from gridpact.core.text.amounts import counted
    from gridpact.operations.governance import STANDBY_OPTIONS

    if as_json:
        print_json({"proposals": [_to_json(summary) for summary in summaries]})
        return
    if not summaries:
        typer.echo("no proposals")
    for item in summaries:
        needs = f", needs {counted(item.missing, 'more approval')}" if item.missing else ""
        typer.echo(f"proposal {item.number} by {item.proposer}: {item.state}{needs}")
        facts = {
            "reason": item.reason,
            "approved": ", ".join(item.approvals),
            "rejected": ", ".join(item.rejections),
            "not voted": ", ".join(item.undecided),
            "not before": f"{item.effective:%Y-%m-%d %H:%M}" if item.effective else "",
            "expires": f"{item.expires:%Y-%m-%d %H:%M}" if item.is_open else "",
            "blocked": item.obstacle,
        }
        lines = [f"{name}: {text}" for name, text in facts.items() if text]
        for line in (*item.changes, *lines):
            typer.echo(f"  {line}")
        for warning in filter(
            None,
            (item.fault_warning, item.election_warning, item.rules_warning, *item.term_warnings),
        ):
            typer.echo(f"  ! {warning}")
        if item.ends_standby:
            typer.echo("  ! it leaves no standby, so the market stops if one node fails")
            typer.echo(f"    appoint one in this or another proposal: {STANDBY_OPTIONS}")


def _to_json(item: ProposalSummary) -> dict[str, object]:
    return {name: getattr(item, name) for name in item.__dataclass_fields__} | {
        "changes": [str(change) for change in item.changes],
        "effective": item.effective and item.effective.isoformat(),
        "expires": item.expires.isoformat(),
        "fault_warning": item.fault_warning and str(item.fault_warning),
        "election_warning": item.election_warning and str(item.election_warning),
        "rules_warning": item.rules_warning and str(item.rules_warning),
        "term_warnings": [str(warning) for warning in item.term_warnings],
    }


def _split_pairs(option: str, texts: Texts, example: str) -> list[tuple[str, str]]:
    if wrong := [text for text in texts or () if "=" not in text]:
        raise InputError([Problem(option, f"{wrong[0]!r} has no '='; write it like {example}")])
    return [(name, value) for name, _, value in (text.partition("=") for text in texts or ())]


def open_duty_key(folder: Path, path: Path | None) -> SigningKey:
    """Unlock the key in `path`, or else that with which the folder's validator votes."""
    from gridpact.apps.cli.office.commands import ask
    from gridpact.node.candidacy import require_started
    from gridpact.node.duty_key import DUTY_KEY
    from gridpact.node.signer.keyfile import unlock_with

    require_started(folder)
    if path is None and not (folder / DUTY_KEY).is_file():
        text = f"has no {DUTY_KEY}; name a validator's folder, or its party's key with --key"
        if nearby := sorted(folder.glob(f"*/{DUTY_KEY}")):
            text = f"has no {DUTY_KEY}; name a validator's folder, such as {nearby[0].parent}"
        raise InputError([Problem(str(folder), text)])
    return unlock_with(path or folder / DUTY_KEY, prompt=ask)
