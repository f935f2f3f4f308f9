"""Proposals in the web app: this validator makes them and votes on them."""

from datetime import datetime, time
from pathlib import Path
from tempfile import TemporaryDirectory
from typing import Any

from litestar import Response, get, post
from litestar.concurrency import sync_to_thread
from litestar.datastructures import UploadFile
from litestar.exceptions import NotFoundException
from litestar.params import FromPath

from gridpact.apps.web.credentials.accounts import Role
from gridpact.apps.web.framework.forms import Form, build_form, get_form
from gridpact.apps.web.framework.rendering import redirect, render
from gridpact.apps.web.framework.request_context import WebRequest, get_context, only
from gridpact.community.actions.governance.voting import cast_vote, submit_proposal
from gridpact.community.governance.drafts import REASON_MAX, ROLES, ProposalDraft
from gridpact.community.governance.fee_checks import list_unagreed_fees
from gridpact.community.governance.oversight_drafts import OversightDraft
from gridpact.community.governance.policy_drafts import PolicyDraft
from gridpact.community.governance.policy_texts import summarize_policy
from gridpact.community.governance.price_checks import list_prices_to_propose
from gridpact.community.governance.rules_warnings import summarize_for_voter, warn_of_rules
from gridpact.community.governance.seats import find_own_seat
from gridpact.community.governance.summaries import ProposalSummary, summarize_proposals
from gridpact.community.office import SETTINGS
from gridpact.community.trading.terms import format_terms
from gridpact.consensus.engines import ENGINES
from gridpact.core.errors import InputError, Problem, StoreError
from gridpact.core.model import Party
from gridpact.core.model import Role as PartyRole
from gridpact.core.text.translation import Message, join_messages
from gridpact.ledger.app.transaction_types import rules_of
from gridpact.ledger.limits.approvals import list_approvers
from gridpact.ledger.policy.day_prices import are_prices_governed
from gridpact.ledger.policy.office import list_office_validators
from gridpact.ledger.policy.prices import get_agreed_prices
from gridpact.ledger.rules.interfaces import RULES_VERSION, rules_version
from gridpact.ledger.rules.keys import party_key
from gridpact.ledger.rules.seats import get_seats, separates_duties
from gridpact.ledger.rules.terms import TermsHistory, only_shares, terms_key
from gridpact.ledger.rules.witness import OVERSIGHT_SINCE
from gridpact.ledger.scores.elections import holds_elections
from gridpact.node.candidacy import Candidate, read_candidate
from gridpact.node.client.outages import NodeDownError
from gridpact.node.devnet import find_engine
from gridpact.node.duty_key import DUTY_KEY
from gridpact.node.signer.keyfile import SigningKey, unlock_with
from gridpact.operations.view import StoreView

PATH = "/network/proposals"
_GUARDS = [only(Role.OPERATOR)]
_TERMS = ("retail", "feed_in", "network_fee", "carbon", "supplier_prices", "time_of_day")
_UPLOAD_BYTES_MAX = 2**16
_NOBODY = "(nobody)"
"""The choice that removes the witness; no validator can have this name."""
_FIELDS = {"--from": "start", "--limit": "limit", "--deputy": "key", "--witness": "witness"}
"""The form's field for each option that a problem can name."""


def find_voter(request: WebRequest, view: StoreView) -> str | None:
    """Return the validator for which the signed-in user may vote, or None."""
    context = get_context(request)
    return find_own_seat(context.folder.path, view) if context.role == Role.OPERATOR else None


@get(PATH, sync_to_thread=True)
def show_proposals(request: WebRequest) -> Response[Any]:
    """Show the open and the recent proposals, the latest first."""
    return _render_list(request, Form())


@post(f"{PATH}/{{number:int}}", guards=_GUARDS, sync_to_thread=True)
def vote(request: WebRequest, number: FromPath[int]) -> Response[Any]:
    """Approve or reject a proposal in the name of this validator."""
    form = get_form(request)
    approves = form.read_choice("vote", ("approve", "reject")) == "approve"
    if not form.is_valid:
        form.problems.append(form.errors["vote"])
        return _render_list(request, form)
    folder = get_context(request).folder.path
    try:
        summary = cast_vote(folder, open_duty_key(request), number, approves=approves)
    except (InputError, StoreError) as error:
        report_error(form, error)
        return _render_list(request, form)
    return redirect(request, PATH, _confirm(summary, Message("Your vote is recorded.")))


@get(f"{PATH}/new", guards=_GUARDS, sync_to_thread=True)
def show_form(request: WebRequest) -> Response[Any]:
    """Show the form for one kind of proposal."""
    return _render_form(request, Form({"kind": request.query_params.get("kind", "")}))


@post(f"{PATH}/new", guards=_GUARDS, request_max_body_size=_UPLOAD_BYTES_MAX)
async def propose(request: WebRequest) -> Response[Any]:
    """Make a proposal in the name of this validator."""
    fields = await request.form()
    upload = fields.get("candidate")
    content = await upload.read() if isinstance(upload, UploadFile) else b""
    return await sync_to_thread(_propose, request, build_form(fields.multi_items()), content)


def _propose(request: WebRequest, form: Form, candidate: bytes) -> Response[Any]:
    folder = get_context(request).folder
    try:
        key = open_duty_key(request)
        with folder.read_ledger() as view:
            draft = _read_draft(form, folder.path, view, candidate)
        if form.is_valid:
            summary = submit_proposal(folder.path, key, draft)
            return redirect(request, PATH, _confirm(summary, Message("The proposal is open.")))
    except (InputError, StoreError) as error:
        report_error(form, error)
    return _render_form(request, form)


def _read_draft(form: Form, folder: Path, view: StoreView, candidate: bytes) -> ProposalDraft:
    kind = form.read_choice("kind", _list_kinds(folder, view))
    day = form.read_date("start", required=kind == "terms")
    choices: dict[str, Any] = {}
    if kind == "terms":
        prices = {name: form.read_text(name, max_length=1000) for name in _TERMS}
        choices["terms"] = {name: text for name, text in prices.items() if text}
    elif kind == "admit":
        choices["admit"] = _read_candidate(form, candidate)
    elif kind == "remove":
        choices["remove"] = [form.read_text("validator", required=True)]
        if successor := form.read_text("successor"):
            choices["grant"] = _list_inherited_roles(view, choices["remove"][0], successor)
    elif kind == "role":
        pair = form.read_text("party", required=True), form.read_choice("role", ROLES)
        choices[form.read_choice("change", ("grant", "revoke"))] = [pair]
    elif kind == "rules":
        choices["rules"] = rules_version(rules_of(view.genesis), view) + 1
    elif kind == "prices":
        choices["prices_of"] = folder
    elif kind == "fees":
        choices["policy"] = PolicyDraft(fees_of=folder)
    elif kind == "limit":
        choices["policy"] = PolicyDraft(limit=form.read_text("limit", required=True))
    elif kind == "deputy":
        choices = _read_deputy(form)
    elif kind == "witness":
        name = form.read_text("witness", required=True)
        is_removal = name == _NOBODY
        choices["oversight"] = OversightDraft(
            witness="" if is_removal else name, removes_witness=is_removal
        )
    elif kind == "vat":
        choices["oversight"] = OversightDraft(vat_of=folder)
    reason = form.read_text("reason", max_length=REASON_MAX)
    start = datetime.combine(day, time()) if day else None
    return ProposalDraft(**(choices if form.is_valid else {}), start=start, reason=reason)


def _read_deputy(form: Form) -> dict[str, Any]:
    step = form.read_choice("step", ("name", "remove", "hand-over"))
    if step == "name":
        deputy = form.read_text("deputy", required=True), form.read_text("key", required=True)
        return {"policy": PolicyDraft(deputy=deputy)}
    return (
        {"policy": PolicyDraft(removes_deputy=True)} if step == "remove" else {"hands_over": True}
    )


def _list_inherited_roles(view: StoreView, leaving: str, successor: str) -> list[tuple[str, str]]:
    old, new = (party.roles if (party := view.party(name)) else 0 for name in (leaving, successor))
    return [(successor, role) for role, bit in ROLES.items() if bit & old & ~new]


def _read_candidate(form: Form, content: bytes) -> list[Candidate]:
    with TemporaryDirectory(prefix="gridpact-") as temporary:
        path = Path(temporary) / "candidate"
        path.write_bytes(content)
        try:
            return [read_candidate(path)]
        except InputError:
            text = Message("Choose the candidate file that the organisation has sent you.")
            form.problems.append(text)
            return []


def _list_kinds(folder: Path, view: StoreView) -> list[str]:
    """Return the kinds of proposal that this ledger and this software allow."""
    has_policy = separates_duties(rules_of(view.genesis), view)
    version = rules_version(rules_of(view.genesis), view)
    changes_seats = ENGINES[find_engine(view.store)].follows_seats(version)
    has_oversight = has_policy and version >= OVERSIGHT_SINCE
    market = view.genesis.markets[0].market
    has_prices = are_prices_governed(rules_of(view.genesis), view, market) and (
        only_shares(view, market) or get_agreed_prices(view) is not None
    )
    possible = {
        "terms": view.value(terms_key(market)) is not None and not only_shares(view, market),
        "prices": has_prices and (folder / SETTINGS).is_file(),
        "fees": has_policy and (folder / SETTINGS).is_file(),
        "vat": has_oversight and (folder / SETTINGS).is_file(),
        "limit": has_policy,
        "deputy": has_policy,
        "witness": has_oversight,
        "admit": changes_seats,
        "remove": changes_seats,
        "role": True,
        "rules": version < RULES_VERSION,
    }
    return [kind for kind, is_possible in possible.items() if is_possible]


def _render_form(request: WebRequest, form: Form) -> Response[Any]:
    context = get_context(request)
    with context.folder.read_ledger() as view:
        if find_voter(request, view) is None:
            raise NotFoundException
        kinds, seats = _list_kinds(context.folder.path, view), get_seats(view.genesis, view)
        policy, hosts = summarize_policy(view), list_office_validators(view.genesis, view)[-1:]
        market = view.genesis.markets[0]
        history = view.get(terms_key(market.market), TermsHistory)
        partners = list_approvers(view.genesis, view)
        next_rules = rules_version(rules_of(view.genesis), view) + 1
        has_elections = holds_elections(rules_of(view.genesis), view)
        personal, former = PartyRole.MEMBER | PartyRole.METER, {seat.name for seat in seats.former}
        parties = [
            name
            for name, party in view.scan_by_name(party_key(""), Party).items()
            if name not in former and party.roles and not party.roles & personal
        ]
    kind = form.values["kind"] if form.values.get("kind") in kinds else kinds[0]
    office = context.community.read().office if kind in {"fees", "prices"} else None
    asks_peers = kind == "rules" and not form.problems  # A rejection names the validators itself.
    return render(
        request,
        "network/new_proposal.html",
        form=form,
        kind=kind,
        policy=policy,
        fee_changes=list_unagreed_fees(office) if office else [],
        price_changes=list_prices_to_propose(office) if office else [],
        deputies=[(name, name) for name in seats.list_connected() if name not in hosts],
        witnesses=[(name, name) for name in partners],
        nobody=_NOBODY,
        kinds=kinds,
        has_elections=has_elections,
        rules_warning=warn_of_rules(context.folder.path, next_rules) if asks_peers else None,
        prices=format_terms(history.terms[-1], market) if history and kind == "terms" else {},
        validators=[(name, name) for name in seats.list_connected()],
        successors=[(name, name) for name in seats.list_active()],
        parties=[(name, name) for name in parties],
        roles=[(name, name) for name in ROLES],
    )


def _render_list(request: WebRequest, form: Form) -> Response[Any]:
    folder = get_context(request).folder
    with folder.read_ledger() as view:
        voter = find_voter(request, view)
        # Other visitors must not be able to make this server call the validators.
        summaries = summarize_for_voter(folder.path, view) if voter else summarize_proposals(view)
        proposals = summaries[::-1]
        policy = summarize_policy(view)
    template = "network/proposals.html"
    return render(request, template, form=form, proposals=proposals, voter=voter, policy=policy)


def open_duty_key(request: WebRequest) -> SigningKey:
    """Unlock the key with which this validator votes."""
    path = get_context(request).folder.path / DUTY_KEY
    if not path.is_file():
        raise NotFoundException
    return unlock_with(path)


def report_error(form: Form, error: InputError | StoreError) -> None:
    """Show on a form why the ledger did not take a transaction."""
    if isinstance(error, NodeDownError):
        form.add_problems(error)
        return
    if isinstance(error, StoreError):
        text = Message("The validators have not confirmed this yet. Look at the list again later.")
        form.problems.append(text)
        return
    for problem in error.problems:
        if problem.where in _FIELDS:
            form.reject(_FIELDS[problem.where], Problem("", problem.message_source))
        else:  # The other places are command options or paths, which mean nothing on a page.
            is_named = "=" in problem.where or problem.where.startswith("proposal ")
            form.problems.append(problem if is_named else Problem("", problem.message_source))


def _confirm(summary: ProposalSummary, otherwise: Message) -> Message:
    if summary.state != "enacted":
        return otherwise
    # The list shows the warning only while the proposal is open.
    return join_messages(
        " ", Message("The proposal has taken effect."), summary.rules_warning or ""
    )
