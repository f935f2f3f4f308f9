"""Tables of the Byzantine-delegate study."""

from collections.abc import Mapping, Sequence

from gridpact.lab.simulator.timed.busy_hosts import CHECK_US, SIGN_US
from gridpact.lab.simulator.timed.replicas import ONE_WAY_MS
from gridpact.papers.aeps22.byzantine.cases import Alteration, Choice, LedgerRun
from gridpact.papers.aeps22.byzantine.claims import describe_latency
from gridpact.papers.aeps22.byzantine.messages import PROTOCOLS, Block
from gridpact.papers.aeps22.byzantine.rounds import LEADER, PROFILES, Round
from gridpact.papers.page import MINUS, SPACE, Table
from gridpact.papers.xiong23.consensus.attacks import AttackOutcome


def format_signed(amount: float, digits: int = 0) -> str:
    """Format an amount with its sign.

    >>> format_signed(-13.67), format_signed(692.7), format_signed(0.0)
    ('\N{MINUS SIGN}14', '+693', '0')
    """
    text = f"{amount:+,.{digits}f}"
    return text[1:] if float(text.replace(",", "")) == 0 else text.replace("-", MINUS)


def round_table(rounds: Sequence[Round], correct: bytes) -> Table:
    """Tabulate the outcome of each case by profile; `correct` is the result of honest leaders."""
    rows: dict[str, list[str]] = {}
    for outcome in rounds:
        text = describe_latency(outcome)
        if outcome.decided:
            result = "correct result" if outcome.decided == correct else "manipulated result"
            text = f"{result} from {outcome.leaders[-1]}, {text}, {len(outcome.sent)} messages"
        rows.setdefault(outcome.what, []).append(text)
    return Table(
        "One faulty delegate out of three",
        ("case", *(f"profile {name}" for name in PROFILES)),
        [(case, *cells) for case, cells in rows.items()],
        "Cases 1 and 2 are from the paper. Times run from the first leader's result until every "
        "live delegate has committed.",
    )


def alteration_table(altered: Sequence[Alteration]) -> Table:
    """Tabulate each microgrid's gain from each manipulation, and the other delegates' verdicts."""
    rows = []
    for alteration in altered:
        fooled = [profile for profile, decided in alteration.decided.items() if decided]
        alone = f"committed ({', '.join(fooled)})" if fooled else "rejected"
        rows.append(
            (
                alteration.what,
                *map(format_signed, alteration.changes.values()),
                alteration.judged,
                alone,
            )
        )
    return Table(
        "Payoff of tampering with a result",
        (
            f"manipulation by leader {LEADER}",
            *altered[0].changes,
            "all bids known",
            "only own bid known",
        ),
        rows,
        "Change of each microgrid's daily gain against the correct result, in USD. On a ledger, "
        "delegates know all bids and reject each of these results. As we read it, bids go only to "
        "the leader, so a delegate notices only the omission of its own bid. Under our check "
        "of requests for a new leader, its rejection is outvoted. The paper's check may differ.",
    )


def choice_table(choice: Choice) -> Table:
    """Tabulate first-hour costs under the correct plans and the leader's equal-cost plans."""
    before, after = choice.costs
    return Table(
        "A manipulation that passes validation",
        ("first hour", "correct result, USD", f"choice of {LEADER}", "change"),
        [
            (
                name,
                f"{before[name]:,.1f}".replace("-", MINUS),
                f"{after[name]:,.1f}".replace("-", MINUS),
                format_signed(after[name] - before[name], 1),
            )
            for name in before
        ],
        "Our followers accept any optimal plan, so this is a limit of gridpact. "
        "Several plans can have the same cost. Only the first hour of a clearing is executed and "
        f"paid, and storage can shift costs between that hour and later ones. {LEADER} picks the "
        "plan with the lowest first-hour cost for itself, and the plan with the highest for each "
        f"of the others. Over the day these plans cost {choice.dearer_nano} nano-USD more. Each "
        "microgrid's cost in the first hour:",
    )


def ledger_table(ledgers: Sequence[LedgerRun]) -> Table:
    """Tabulate the ledger's verdicts on the clearings and the resulting transfers."""
    rows: list[tuple[str, ...]] = []
    for number, (sent, hour) in enumerate(ledgers, start=1):
        paid = ", ".join(
            f"{name}{SPACE}{format_signed(usd)}" for name, usd in hour.transfers.items()
        )
        for position, (description, verdict) in enumerate(zip(sent, hour.verdicts, strict=True), 1):
            verdict_text = verdict.name.lower().replace("_", " ")
            rows.append(
                (str(number), description, verdict_text, paid if position == len(sent) else "")
            )
    return Table(
        "Tampered clearings on a ledger",
        ("ledger", "clearing, in order of submission", "verdict", "transfers, USD"),
        rows,
        "The operator and every validator may submit a clearing. An invalid one is rejected and "
        "causes no leader change. Among valid ones, the clearing that excludes the fewest bids "
        "wins, then the cheapest, then the one with the smaller hash, which a sender can obtain "
        "by grinding proofs. The first hour of three ledgers:",
    )


def block_table(blocks: Sequence[Block], size: int) -> Table:
    """Tabulate the cost of a block of `size` bytes, by protocol and number of delegates."""
    return Table(
        "Cost of a block",
        ("protocol", "delegates", "messages", "kB", "ms"),
        [
            (
                block.protocol,
                str(block.delegates),
                f"{block.messages:,}",
                f"{block.sent_bytes / 1000:,.0f}",
                f"{block.took_ms:.0f}",
            )
            for block in sorted(blocks, key=lambda block: list(PROTOCOLS).index(block.protocol))
        ],
        f"A block is one clearing of {size / 1000:.0f} kB. A message takes {ONE_WAY_MS} ms "
        f"regardless of its size. A signature takes {SIGN_US} \N{MICRO SIGN}s to create and "
        f"{CHECK_US} \N{MICRO SIGN}s to verify.\n\nThe hardened profile tolerates a Byzantine "
        f"delegate if messages arrive in time. {_hardened_cost(blocks)}",
    )


def _hardened_cost(blocks: Sequence[Block]) -> str:
    """Describe the cost of the hardened profile relative to PBFT and the profile `paper`."""
    by_size = {(block.protocol, block.delegates): block for block in blocks}
    few, some, *_, many = sorted({block.delegates for block in blocks})
    paper, pbft, hardened = (by_size[protocol, many] for protocol in PROTOCOLS)
    small_pbft, small = by_size[pbft.protocol, some], by_size[hardened.protocol, few]
    later_ms = small.took_ms - by_size[paper.protocol, few].took_ms
    return (
        f"It sends {hardened.messages / pbft.messages:g} times as many messages as PBFT with the "
        f"same number of delegates, and commits {later_ms:.0f} ms later than the profile paper. "
        f"To tolerate one Byzantine fault, it needs {few} delegates and {small.messages} "
        f"messages, whereas PBFT needs {some} and {small_pbft.messages}. Traffic grows fastest, "
        f"because every delegate forwards its collected votes to all others: {many} delegates "
        f"send {hardened.sent_bytes / 1000000.0:.0f} MB, compared with "
        f"{pbft.sent_bytes / 1000000.0:.1f} MB in PBFT and {paper.sent_bytes / 1000000.0:.1f} MB "
        "in the profile paper."
    )


def attack_table(raft: Mapping[str, AttackOutcome], pbft: Mapping[str, AttackOutcome]) -> Table:
    """Tabulate the outcome of each attack by protocol."""
    harm = [sum(answer.harm for answer in outcomes.values()) for outcomes in (raft, pbft)]
    return Table(
        "Attacks on weighted Raft and on PBFT",
        ("attack", "weighted Raft", "PBFT"),
        [(attack, raft[attack].outcome, pbft[attack].outcome) for attack in raft],
        f"Both protocols have the same members and weights. Of {len(raft)} attacks, {harm[0]} "
        f"harm weighted Raft and {harm[1]} harm PBFT. A member with a third of the weight can "
        "halt PBFT by staying silent; a ledger never activates such weights. PBFT's certificates "
        "show which members voted, but not in which order.",
    )
