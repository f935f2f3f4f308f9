"""Study of bilateral contracts: claims of [XIONG23], 5.1 and 5.3.1."""

from collections import Counter
from collections.abc import Sequence
from itertools import pairwise

import msgspec

from gridpact.core.model import LineKind
from gridpact.core.units import MICRO_PER_CURRENCY, NANO_PER_CURRENCY, WH_PER_KWH
from gridpact.markets.bilateral.rules import PAPER_PENALTIES, PAPER_RULES, FineMode
from gridpact.papers.page import Claim, Progress, Study, Table
from gridpact.papers.plots import Line, Plot, draw_lines
from gridpact.papers.xiong23.consensus.figures import SHOWN
from gridpact.papers.xiong23.consensus.market import CONSUMERS, DEFAULTERS, GENERATORS
from gridpact.papers.xiong23.contracts.incentives import CAPPED_KWH, OUR_RULES, cheats
from gridpact.papers.xiong23.contracts.season import ROUNDS, Season, simulate_season
from gridpact.papers.xiong23.contracts.unit_limits import SALES, count_errors, sign_sales

HEAD = ("participant", "kWh", "yuan/kWh", "damages", "fine", "share of fines", "credit")
_SALES = (LineKind.SALE, LineKind.GRID_EXPORT)
MULTIPLIED_RULES = msgspec.structs.replace(
    PAPER_RULES,
    penalties=msgspec.structs.replace(PAPER_PENALTIES, fine=FineMode.SCALED, fine_permille=100_000),
)
"""The other reading of (32) and (33), in which the lost credit points multiply the loss."""

LEAD = (
    "A simulation after section 5.1 of Xiong et al. (2023): 15 generators and 15 consumers trade "
    "on 200 days, and we let participants 17 and 29 default every second day. We know the paper's "
    "tables only from its text, which gives no volumes, so individual numbers cannot match. "
    "Our copy has also lost the brackets of (32) and (33). Unless a result says otherwise, we read "
    "them as a fine of one yuan per lost credit point; the points may multiply the loss instead. "
    "We also measure cheating, which the paper leaves to later work (section 6)."
)


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Simulate the season under our reading of the paper, and every cheating strategy."""
    season = simulate_season(PAPER_RULES)
    progress(1, 3)
    multiplied = simulate_season(MULTIPLIED_RULES)
    hardened = simulate_season(OUR_RULES)
    progress(2, 3)
    cheated = cheats()
    progress(3, 3)
    limited, unlimited = sign_sales(is_limited=True), sign_sales(is_limited=False)
    generators = [_row(season, name) for name in GENERATORS]
    consumers = [_row(season, name) for name in CONSUMERS]
    rules = (
        "cheating",
        "our reading of the paper",
        "our own rules",
        f"our own rules, scored volume capped at {CAPPED_KWH} kWh per pair",
    )
    rows = [
        (
            f"{cheat.what}, {cheat.unit}",
            f"{cheat.paper:,.2f}",
            f"{cheat.ours:,.2f}",
            f"{cheat.capped:,.2f}",
        )
        for cheat in cheated
    ]
    return Study(
        "contracts",
        "Contracts between two members",
        LEAD,
        [
            Table("Generators on the last day", HEAD, generators),
            Table("Consumers on the last day", HEAD, consumers),
            _credit_plot(season),
            Table("Cheating", rules, rows),
            _limits_table(limited, unlimited),
        ],
        {
            "cheats": cheated,
            "limit_errors": {"ours": count_errors(limited), "control": count_errors(unlimited)},
            "credit": {name: [day[name] for day in season.credit] for name, _ in SHOWN},
            "missing": _missing(season),
            "missing_without_damages": _missing(season, _SALES),
            "fine_shares_nano": _fine_shares_nano(season),
            "participants": [dict(zip(HEAD, row, strict=True)) for row in generators + consumers],
        },
        _claims(season, multiplied, hardened),
    )


def _claims(season: Season, multiplied: Season, hardened: Season) -> list[Claim]:
    """Compare the paper's statements on penalties and credit (5.1) with our results."""
    payers = [
        name
        for name in (*GENERATORS, *CONSUMERS)
        if any(
            line.kind in (LineKind.DAMAGES, LineKind.FINE) and line.amount_nano < 0
            for line in season.last_day[name]
        )
    ]
    fines = [-_sum(variant, LineKind.FINE) for variant in (season, multiplied, hardened)]
    last = season.credit[-1]
    return [
        Claim(
            "participants that pay penalties",
            "17 and 29",
            " and ".join(str(int(name[1:])) for name in payers),
            "none" if tuple(payers) == DEFAULTERS else "others pay too",
        ),
        Claim(
            f"credit of participants 1, 11 and 27 after {ROUNDS} days",
            "grows more and more slowly, then stays within a band",
            ", ".join(f"{last[name]:.1f}" for name in ("p01", "p11", "p27")),
            "we chose the volumes",
        ),
        Claim(
            f"credit of participant 17 after {ROUNDS} days",
            "falls, and fluctuates more than that of the others",
            f"{last['p17']:.1f}",
            "in our simulation, it fulfils its contracts on every second day",
        ),
        Claim(
            f"total fines in {ROUNDS} days under the published formulas",
            "not in our copy",
            f"{fines[0]:.0f} yuan if a lost point costs one yuan, {fines[1]:.0f} if the lost "
            f"points multiply the loss; {fines[2]:.0f} under our own rules",
            "our copy has lost the brackets of (32) and (33), and allows both readings",
        ),
    ]


def _missing(season: Season, income: tuple[LineKind, ...] = (*_SALES, LineKind.DAMAGES)) -> float:
    """Return the largest loss in yuan, on the last day, of a seller whose buyer defaults."""
    # The loss is the contracted revenue minus the bill lines whose kind is in `income`.
    agreed_nano: Counter[str] = Counter()
    for contract in season.agreed:
        agreed_nano[contract.seller] += contract.price_micro_per_kwh * contract.energy_wh
    victims = {contract.seller for contract in season.agreed if contract.buyer in DEFAULTERS}
    got_nano = {
        name: sum(line.amount_nano for line in season.last_day[name] if line.kind in income)
        for name in victims
    }
    losses_nano = [agreed_nano[name] - got for name, got in got_nano.items()]
    return max(losses_nano, key=abs) / NANO_PER_CURRENCY  # overcompensation is an error too


def _sum(season: Season, kind: LineKind) -> float:
    settled = season.settled
    return sum(settled.sum_nano(name, kind) for name in settled.lines) / NANO_PER_CURRENCY


def _fine_shares_nano(season: Season) -> list[int]:
    """Return the last day's shares of the fines, from the lowest credit to the highest.

    The counterparty of a broken contract receives damages instead of a share of its fine.
    """
    victims = {contract.seller for contract in season.agreed if contract.buyer in DEFAULTERS}
    compliant = {name for name in season.last_day if name not in (*victims, *DEFAULTERS)}
    by_credit = sorted(compliant, key=lambda name: season.credit[-1][name])
    return [
        sum(line.amount_nano for line in season.last_day[name] if line.kind == LineKind.FINE_SHARE)
        for name in by_credit
    ]


def is_rising(shares_nano: Sequence[int]) -> bool:
    """Return whether shares of the fines never fall, and the last is greater than the first."""
    rounding_nano = len(DEFAULTERS)  # largest-remainder rounding shifts each fine's shares by one
    return shares_nano[-1] > shares_nano[0] + rounding_nano and all(
        less <= more + rounding_nano for less, more in pairwise(shares_nano)
    )


def _row(season: Season, name: str) -> tuple[str, ...]:
    """Return a table row with a participant's energy, price and penalties on the last day."""
    traded = [line for line in season.last_day[name] if line.kind in _TRADED]
    energy_wh = sum(line.energy_wh for line in traded)
    money_nano = sum(abs(line.amount_nano) for line in traded)

    def yuan(kind: LineKind) -> str:
        lines = season.last_day[name]
        nano = sum(line.amount_nano for line in lines if line.kind == kind)
        return f"{nano / NANO_PER_CURRENCY:.2f}"

    return (
        str(int(name[1:])),
        f"{energy_wh / WH_PER_KWH:.0f}",
        f"{money_nano / energy_wh / MICRO_PER_CURRENCY:.3f}" if energy_wh else "",
        yuan(LineKind.DAMAGES),
        yuan(LineKind.FINE),
        yuan(LineKind.FINE_SHARE),
        f"{season.credit[-1][name]:.1f}",
    )


_TRADED = (LineKind.PURCHASE, LineKind.SALE)


def _limits_table(limited: list[bool], unlimited: list[bool]) -> Table:
    head = ("seller's unit", "Wh in 15 minutes", "with its limits", "without limits")
    rows = [
        (
            sale.unit,
            f"{sale.energy_wh:,}",
            *("in force" if took else "rejected" for took in results),
        )
        for sale, *results in zip(SALES, limited, unlimited, strict=True)
    ]
    return Table("Sales at the unit limits, (4) and (5)", head, rows)


def _credit_plot(season: Season) -> Plot:
    """Plot participants' credit scores by day, as in the paper's figure 7."""
    days = range(1, len(season.credit) + 1)
    return draw_lines(
        "credit",
        "Credit over 200 days",
        "Credit grows faster with a larger volume, and that of participant 1 is fitted. Every "
        "second day, participant 17 consumes only 70\N{NO-BREAK SPACE}% of its purchases.",
        ("day", "credit (points)"),
        [
            Line(f"participant {int(name[1:])}", days, [day[name] for day in season.credit], colour)
            for name, colour in SHOWN
        ],
    )
