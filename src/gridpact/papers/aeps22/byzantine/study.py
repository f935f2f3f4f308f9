"""Study of faulty delegates: [AEPS22] 3.3, the cost of a block, and attacks on PBFT.

All seeds are fixed, so every run gives the same numbers.
"""

from dataclasses import replace

from gridpact.core.codec import encode
from gridpact.markets.microgrid.io.days import standin_window
from gridpact.papers.aeps22.byzantine.alterations import with_chosen_plans
from gridpact.papers.aeps22.byzantine.attacks import attack_pbft
from gridpact.papers.aeps22.byzantine.cases import (
    MOVED_MONEY,
    SILENT_FOLLOWER,
    choose_plans,
    clear_on_ledgers,
    propose_altered,
    simulate_controls,
    simulate_rounds,
)
from gridpact.papers.aeps22.byzantine.claims import case_claims, cost_claims
from gridpact.papers.aeps22.byzantine.clearing import market_of
from gridpact.papers.aeps22.byzantine.figures import block_plots, round_plot
from gridpact.papers.aeps22.byzantine.messages import PROTOCOLS, SIZES, decide_block
from gridpact.papers.aeps22.byzantine.rounds import (
    LEADER,
    PAPER,
    PROFILES,
    RIVAL,
    Round,
    count_committed_results,
)
from gridpact.papers.aeps22.byzantine.tables import (
    alteration_table,
    attack_table,
    block_table,
    choice_table,
    ledger_table,
    round_table,
)
from gridpact.papers.page import Progress, Study
from gridpact.papers.xiong23.consensus.attacks import attack_raft
from gridpact.papers.xiong23.consensus.rounds import NEAR_US, draw_rtts_us
from gridpact.papers.xiong23.consensus.savings import LEADER as RAFT_LEADER

SEED = 0
"""Seed of the link delays between the participants of the weighted-Raft study."""


LEAD = (
    "Claims of Wang et al. (2022), section 3.3, about microgrids that reach consensus on their "
    "own clearing, tested with real replicas on a simulated network. Leaders solve the stand-in "
    "day of the microgrid study, and the other delegates verify the result in integers. mg2, mg3 "
    "and mg4 are delegates, mg1 is not; mg2 and mg3 sell, and mg2 is the first leader. SDBFT has "
    "two profiles: paper is our reading of the text, which lacks the protocol's steps in our copy, "
    "and validators run hardened."
)


def run_study(progress: Progress = lambda *_: None) -> Study:
    """Run all parts of the study and compare them with the paper."""
    return add_attacks(run_rounds(progress))


def add_attacks(study: Study) -> Study:
    """Add the attacks on weighted Raft and on PBFT, which go beyond the paper."""
    rtts_us = draw_rtts_us(SEED, NEAR_US)
    raft, pbft = attack_raft(rtts_us[RAFT_LEADER], RAFT_LEADER), attack_pbft(rtts_us, RAFT_LEADER)
    lies = [{"lie": attack, "raft": raft[attack], "pbft": pbft[attack]} for attack in raft]
    parts = [*study.parts, attack_table(raft, pbft)]
    return replace(study, parts=parts, numbers={**study.numbers, "lies": lies})


def run_rounds(progress: Progress = lambda *_: None) -> Study:
    """Simulate SDBFT with faulty delegates, and the cost of its blocks."""
    steps = len(SIZES) + 3
    done = iter(range(1, steps + 1))

    def step() -> None:
        progress(next(done), steps)

    market = market_of(standin_window())
    correct = market.solve()
    step()
    rounds, altered = simulate_rounds(market, correct), propose_altered(market, correct)
    step()
    chosen = with_chosen_plans(market, correct, LEADER)
    decided = {profile: count_committed_results(profile, correct, chosen) for profile in PROFILES}
    solved_again = count_committed_results(PAPER, correct, chosen, market.solve_and_compare)
    choice, ledgers = choose_plans(market, correct), clear_on_ledgers(market, correct)
    step()
    blocks = []
    for size in SIZES:
        blocks += [decide_block(protocol, size, encode(correct)) for protocol in PROTOCOLS]
        step()
    by_case = {result.what: result for result in rounds if result.profile == PAPER}
    return Study(
        "byzantine",
        "Byzantine and crashed delegates",
        LEAD,
        [
            round_table(rounds, encode(correct)),
            round_plot(
                by_case[SILENT_FOLLOWER],
                "follower",
                "A follower that signs nothing is outvoted",
                f"{RIVAL.upper()} does not answer, but the signatures of the other two delegates "
                "commit the result.",
            ),
            round_plot(
                by_case[MOVED_MONEY],
                "round",
                "A leader that alters prices is replaced",
                f"{LEADER.upper()} proposes a result that pays its rival less. Both other "
                "delegates request a new leader, which solves the clearing again. The paper's "
                "leader alters the block only after the check.",
            ),
            alteration_table(altered),
            choice_table(choice),
            ledger_table(ledgers),
            block_table(blocks, len(encode(correct))),
            *block_plots(blocks),
        ],
        {
            "rounds": [_round_numbers(result, encode(correct)) for result in rounds],
            "controls": [
                _round_numbers(result, encode(correct))
                for result in simulate_controls(market, correct)
            ],
            "results_decided": decided,
            "altered": altered,
            "choice": choice,
            "ledger": [
                {
                    "sent": sent,
                    "verdicts": [verdict.name for verdict in hour.verdicts],
                    "transfers": hour.transfers,
                }
                for sent, hour in ledgers
            ],
            "blocks": blocks,
        },
        case_claims(rounds, decided, solved_again, choice) + cost_claims(blocks),
    )


def _round_numbers(result: Round, correct: bytes) -> dict[str, object]:
    return {
        "what": result.what,
        "profile": result.profile,
        "leaders": result.leaders,
        "verdicts": result.verdicts,
        "right": result.decided == correct,
        "took_ms": result.took_ms,
        "messages": len(result.sent),
    }
