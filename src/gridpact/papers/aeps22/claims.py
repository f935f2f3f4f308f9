"""Claims of [AEPS22]: microgrids that bargain and reach consensus on their own clearing."""

from collections import Counter
from math import inf, log
from typing import Any

from gridpact.papers.aeps22.byzantine.cases import (
    CALLING_FOLLOWER,
    DEAD_FOLLOWER,
    DEAD_LEADER,
    MOVED_MONEY,
    SILENT_FOLLOWER,
)
from gridpact.papers.aeps22.byzantine.messages import SDBFT, Block
from gridpact.papers.aeps22.byzantine.rounds import PAPER
from gridpact.papers.aeps22.microgrids.bargain import Bargain
from gridpact.papers.aeps22.microgrids.claims import PAPER_GAIN, PAPER_PENALTIES
from gridpact.papers.aeps22.microgrids.penalties import CONSTANT, GROWING, Comparison
from gridpact.papers.claims import (
    Answer,
    Control,
    Finding,
    PaperClaim,
    Studies,
    Verdict,
    by_construction,
    compare_with_control,
    from_claim,
    from_numbers,
    numbers,
    on_own_design,
    on_stand_in,
    unknown,
)
from gridpact.papers.page import MINUS, percent

FEW, MANY = 10, 100
"""Numbers of delegates at which message counts are compared."""
PLAIN = "without_green_attribute"
STAND_IN = "loads, prices and devices are a stand-in"
GAIN_SPREAD_MAX = 0.01
"""Largest difference, in USD, between gains that count as equal."""
OWN_ROLES = "we built the stand-in day with the paper's buyers and sellers"
OWN_ERRORS = "follows from our fitted forecast errors; our copy lacks the paper's"
OWN_CHECK = "our copy lacks the paper's proof, and does not say how followers verify a result"


def _bargain(studies: Studies, kind: str = "bargain") -> Bargain:
    bargain: Bargain = numbers(studies, "microgrids", "numbers", kind)
    return bargain


def _describe_plain_costs(studies: Studies) -> str:
    costs = ", ".join(f"{cost:,.0f}" for cost in _bargain(studies, PLAIN).after)
    return f"{costs} USD".replace("-", MINUS)


def _rolling_gains(studies: Studies) -> list[float]:
    gains: list[float] = numbers(studies, "microgrids", "numbers", "rolling_gains_usd")
    return gains


def _describe_rolling_gains(studies: Studies) -> str:
    gains = _rolling_gains(studies)
    return (
        f"{min(gains):,.0f} to {max(gains):,.0f} USD with rolling clearing; "
        f"{_bargain(studies).gains[0]:,.0f} USD each with one clearing for the whole day"
    )


def _negative_hours(studies: Studies) -> int:
    return len(numbers(studies, "microgrids", "numbers", "perfect_forecasts").negative_slots)


def _better_days(studies: Studies, error: str) -> tuple[int, int]:
    """Return (days on which rolling clearing lowers the penalties, all simulated days)."""
    penalties = numbers(studies, "microgrids", "numbers", "penalties", error)
    return penalties["better"], len(penalties["played"])


def _commits_correct_result(change: str, *cases: str) -> Answer:
    """Return a claim check that the profile `paper` commits the correct clearing in the cases.

    Args:
        change: the difference of the control from our run.
    """

    def select(studies: Studies, key: str) -> list[dict[str, Any]]:
        return [
            result
            for result in numbers(studies, "byzantine", key)
            if result["what"] in cases and result["profile"] == PAPER
        ]

    def describe(rounds: list[dict[str, Any]]) -> str:
        outcomes = Counter(
            "the correct result"
            if result["right"]
            else "nothing"
            if result["took_ms"] == inf
            else "a wrong result"
            for result in rounds
        )
        return "; ".join(
            f"{outcome} is committed in {count} of {len(rounds)} rounds"
            for outcome, count in outcomes.items()
        )

    return by_construction(
        "we built our reading of SDBFT from these examples",
        compare_with_control(
            lambda studies: select(studies, "rounds"),
            lambda rounds: all(result["right"] for result in rounds),
            describe,
            Control(change, lambda studies: select(studies, "controls")),
        ),
    )


def _block(studies: Studies, protocol: str, delegates: int = MANY) -> Block:
    blocks: list[Block] = numbers(studies, "byzantine", "blocks")
    return next(
        block for block in blocks if (block.protocol, block.delegates) == (protocol, delegates)
    )


def _exponent(studies: Studies, protocol: str) -> float:
    """Return the exponent k of messages ~ delegates^k."""
    growth = _block(studies, protocol).messages / _block(studies, protocol, FEW).messages
    return log(growth, MANY / FEW)


def _describe_exponents(studies: Studies) -> str:
    return (
        f"from {FEW} to {MANY} delegates, the exponent is "
        f"{_exponent(studies, SDBFT):.2f} in our reading of SDBFT and "
        f"{_exponent(studies, 'PBFT'):.2f} in PBFT; in our hardened profile it is "
        f"{_exponent(studies, 'SDBFT, hardened'):.2f}"
    )


def _penalty(name: str) -> PaperClaim:
    """Return the paper's claim on the penalty that rolling clearing saves a microgrid (table 3)."""
    saved, saving = PAPER_PENALTIES[name]

    def answer(studies: Studies) -> Finding:
        index = numbers(studies, "microgrids", "numbers", "microgrids").index(name)
        days = numbers(studies, "microgrids", "numbers", "penalties", GROWING, "played")
        compared = Comparison(GROWING, days)
        ours = compared.cut(index)
        return Finding(
            f"{percent(-ours)}, {compared.mean_unified(index):.1f} to "
            f"{compared.mean_rolling(index):.1f} USD",
            f"the amount {OWN_ERRORS}",
            Verdict.SHAPE if ours > 0 else Verdict.NOT,
        )

    return PaperClaim(
        "3.2, table 3",
        f"change in the penalty of {name} with hourly rolling clearing",
        f"{percent(-saving)}, {saved:g} USD less",
        on_stand_in(answer),
    )


CLAIMS = (
    PaperClaim(
        "3, table 1 and figure B1",
        "devices, loads, generation and forecast errors of four microgrids",
        "not in our copy",
        unknown("our copy includes neither the table nor the appendix", "a stand-in day"),
    ),
    PaperClaim(
        "3.1, figure 3",
        "buyers; sellers",
        "MG1, MG4; MG2, MG3",
        on_own_design(OWN_ROLES, from_claim("microgrids", "buyers; sellers")),
    ),
    PaperClaim(
        "3.1, figure 3",
        "a premium on green energy increases the traded volume",
        "yes",
        on_stand_in(
            from_claim(
                "microgrids",
                "traded energy with and without the green attribute",
                lambda studies: _bargain(studies).traded_kwh > _bargain(studies, PLAIN).traded_kwh,
                gap=STAND_IN,
            )
        ),
    ),
    PaperClaim(
        "3.1, figure 4",
        "the costs of all microgrids fall by the same amount in each hour",
        "yes",
        on_stand_in(
            from_numbers(
                lambda studies: f"costs rise in {_negative_hours(studies)} of 24 hours",
                lambda studies: _negative_hours(studies) == 0,
                STAND_IN,
                otherwise="on the stand-in day, storage shifts gains between hours",
            )
        ),
    ),
    PaperClaim(
        "3.1, table 2",
        "all microgrids gain the same amount over the day",
        "yes",
        on_stand_in(
            from_numbers(
                _describe_rolling_gains,
                lambda studies: (
                    max(_rolling_gains(studies)) - min(_rolling_gains(studies)) < GAIN_SPREAD_MAX
                ),
                STAND_IN,
                otherwise="as we read the paper's hourly clearing, each hour's bargain ignores "
                "how earlier trades changed the storage levels; gains are against a stand-in day "
                "without trade, with perfect forecasts",
            )
        ),
    ),
    PaperClaim(
        "3.1, table 2",
        "gain of each microgrid",
        f"{PAPER_GAIN:,} USD",
        unknown(f"the amounts cannot be compared, because {STAND_IN}", _describe_rolling_gains),
    ),
    PaperClaim(
        "3.1, table 2 and figure C1",
        "costs, network fees, income and spending of each microgrid",
        "not in our copy",
        unknown("our copy gives only the gain", "costs of a stand-in day"),
    ),
    PaperClaim(
        "3.1",
        "costs without a premium on green energy",
        f"2,618, {MINUS}2,664, {MINUS}2,087, 3,173 USD",
        unknown(f"{OWN_ROLES}, which decides the signs", _describe_plain_costs),
    ),
    PaperClaim(
        "3.1",
        "a premium on green energy increases the gains of buyers and sellers",
        "yes",
        on_stand_in(
            from_numbers(
                lambda studies: (
                    f"{_bargain(studies).gains[0]:,.0f} instead of "
                    f"{_bargain(studies, PLAIN).gains[0]:,.0f} USD each, with one "
                    "clearing for the whole day"
                ),
                lambda studies: min(_bargain(studies).gains) > max(_bargain(studies, PLAIN).gains),
                STAND_IN,
            )
        ),
    ),
    _penalty("MG2"),
    _penalty("MG3"),
    PaperClaim(
        "3.2",
        "hourly rolling clearing lowers the penalties",
        "yes, on one day",
        on_stand_in(
            compare_with_control(
                lambda studies: _better_days(studies, GROWING),
                lambda days: days[0] > days[1] / 2,
                lambda days: f"on {days[0]} of {days[1]} days",
                Control(
                    "forecast errors do not grow with the lead time",
                    lambda studies: _better_days(studies, CONSTANT),
                ),
                chosen=f"the result {OWN_ERRORS}",
            )
        ),
    ),
    PaperClaim(
        "3.3, figure 5a",
        "a follower that crashes or refuses to sign does not prevent a commit",
        "yes",
        _commits_correct_result(
            "both followers fail",
            DEAD_FOLLOWER,
            SILENT_FOLLOWER,
            CALLING_FOLLOWER,
        ),
    ),
    PaperClaim(
        "3.3, figures 5b and 5c",
        "a leader that falsifies its rival's price is rejected, and the next one solves again",
        "yes",
        _commits_correct_result(
            "followers sign without verifying",
            MOVED_MONEY,
        ),
    ),
    PaperClaim(
        "3.3",
        "a crashed leader is replaced",
        "yes",
        _commits_correct_result("followers have no timeout", DEAD_LEADER),
    ),
    PaperClaim(
        "2.2 and 3.3",
        "three delegates tolerate one Byzantine delegate",
        "yes",
        on_own_design(
            f"{OWN_CHECK}; a leader that shows them different bids is untested",
            from_claim("byzantine", "Byzantine faults that three delegates tolerate"),
        ),
    ),
    PaperClaim(
        "2.2",
        "no delegate can alter a result",
        "yes",
        on_own_design(
            f"{OWN_CHECK}; accepting any optimal plan is our rule",
            from_claim("byzantine", "no delegate can alter a result"),
        ),
    ),
    PaperClaim(
        "2.2",
        "the message count is linear in the number of delegates, and quadratic in PBFT",
        "O(K), O(K\N{SUPERSCRIPT TWO})",
        by_construction(
            "followers in our reading of SDBFT exchange messages only with the leader",
            from_numbers(
                _describe_exponents,
                lambda studies: (
                    [round(_exponent(studies, name)) for name in (SDBFT, "PBFT")] == [1, 2]
                ),
            ),
        ),
    ),
    PaperClaim(
        "2.2",
        "fewer messages make clearing faster",
        "yes; our copy gives no times",
        on_stand_in(
            from_claim(
                "byzantine",
                "fewer messages make clearing faster",
                lambda studies: _block(studies, SDBFT).took_ms < _block(studies, "PBFT").took_ms,
            ),
            "untested, because the simulated network is ours",
        ),
    ),
)
