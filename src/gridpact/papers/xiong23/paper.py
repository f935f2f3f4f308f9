"""The page of [XIONG23]: its experiments, headline results, figures and tables."""

from statistics import fmean

from gridpact.papers.claims import Studies, numbers
from gridpact.papers.outline import Exhibit, Experiment, Paper, describe_spread, find_part
from gridpact.papers.page import Claim, percent
from gridpact.papers.xiong23 import weighted_raft
from gridpact.papers.xiong23.claims import CLAIMS, get_runs
from gridpact.papers.xiong23.consensus.claims import PAPER_WON
from gridpact.papers.xiong23.consensus.elections import ELECTIONS
from gridpact.papers.xiong23.consensus.study import run_elections_and_scores
from gridpact.papers.xiong23.contracts import study as contracts

_LAST_DAY = (
    "Negative amounts are paid, in yuan. Only participants 17 and 29 pay damages and a fine, "
    "because we let them default, as the paper does. "
)


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the main results."""
    runs = get_runs(studies)
    (control,) = get_runs(studies, "without_participation")
    wins = numbers(studies, "elections", "winners_weighted")
    plain_wins = numbers(studies, "elections", "winners_plain").values()
    by_day = numbers(studies, "contracts", "credit")
    credit = {name: fmean(points[-50:]) for name, points in by_day.items()}
    defaulter = credit.pop("p17")
    return [
        Claim(
            "Commit time that weighted Raft saves",
            "about 9 %",
            describe_spread([run.measure_saving() for run in runs], percent),
            "It depends on the link delays, which our copy lacks and we draw from 5 to 25 ms. "
            "This run has no green certificates or carbon allowances.",
        ),
        Claim(
            "The same without points for participation",
            "not given",
            f"{percent(control.measure_saving())} with the first seed",
            "The paper attributes the saving to these points. Here, they go to the members that "
            "are nearest to the leader.",
        ),
        Claim(
            "Weighted elections won by participants 1, 2 and 5",
            " / ".join(map(str, PAPER_WON.values())),
            " / ".join(str(wins[name]) for name in PAPER_WON) + ", with fitted volumes",
            f"The day's heaviest member wins {numbers(studies, 'elections', 'won_by_heaviest')} "
            f"of {ELECTIONS} elections. In plain Raft, each of the 30 members wins "
            f"{min(plain_wins)} to {max(plain_wins)} times.",
        ),
        Claim(
            "Mean credit on the last 50 of 200 days",
            "high, unless a member defaults",
            f"{fmean(credit.values()):.0f} points; {defaulter:.0f} with defaults",
            "These are the members of figure 7. The second number depends on how often we let "
            "participant 17 default.",
        ),
    ]


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    loop, elections, season = studies["closed loop"], studies["elections"], studies["contracts"]
    sellers = f"{_LAST_DAY}Their sellers receive the damages, and the others share the fines."
    buyers = f"{_LAST_DAY}A member with more credit gets a larger share of the fines."
    return [
        Exhibit(
            "Table 1", find_part(season, "Generators on the last day", sellers), is_folded=True
        ),
        Exhibit("Table 2", find_part(season, "Consumers on the last day", buyers), is_folded=True),
        Exhibit("Tables 3 and 4", find_part(elections, "elections")),
        Exhibit("Figures 1 to 3", find_part(loop, "round-time")),
        Exhibit("Figures 4 to 6", find_part(loop, "total-time")),
        Exhibit("Tables 5 to 7", find_part(loop, "Total time with plain and weighted Raft")),
        Exhibit("Figure 7", find_part(season, "credit")),
        Exhibit("Figure 8", find_part(elections, "credit")),
        Exhibit("Figure 9", find_part(elections, "certificates")),
        Exhibit("Figure 10", find_part(elections, "scores")),
    ]


PAPER = Paper(
    key="XIONG23",
    title="Raft with scores as voting weights",
    citation="X. Xiong, Y. Liu, H. Qu, Y. Cai: Power trading Raft consensus mechanism considering "
    "green certificate and carbon emission weights. Frontiers in Energy Research 11, "
    "2023.",
    summary="Members trade energy by contract, and earn a score for fulfilled contracts, green "
    "certificates, low carbon and participation in consensus. The scores are the votes in Raft, "
    "so that reliable members lead more often, and commits need fewer replies.",
    experiments={
        "closed loop": Experiment(weighted_raft.run_study, weighted_raft.SEEDS),
        "elections": Experiment(run_elections_and_scores),
        "contracts": Experiment(contracts.run_study),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Figures 1 to 3",
    claims=CLAIMS,
    data={
        "figures 1 to 6, tables 5 to 7": (
            "the scenario xiong23, in which 30 homes with SimBench's profiles trade for 200 days, "
            "and commit every round on a simulated network. The ledger's scores set each day's "
            "weights. It has no certificates or allowances, and nothing is fitted"
        ),
        "other figures and tables": (
            "random volumes and prices with seed 0, because our copy lacks tables 1 and 2. "
            "The mean volumes and carbon positions of participants 1, 2 and 5 are fitted so that "
            "these three win the elections of section 5.2.1"
        ),
        "tariff": "0.40, 0.75 and 0.04 yuan/kWh, section 5.1",
        "link delays": (
            "uniformly distributed and one way: 5 to 25 ms in the closed loop, and 0.2 to 1 ms in "
            "the elections"
        ),
        "factors of the score": "section 5.2",
    },
    readings={
        "Limits (4) and (5) bound a unit's output, but contracts trade only energy.": (
            "they bound a member's total sales in a slot, unless it sells nothing; reactive power "
            "follows from a registered power factor"
        ),
        "The upper limit of credit is zero in our copy, yet credit grows in 5.3.1.": "100 points",
        "In our copy, the participation formula, (19), has lost its layout.": (
            "round k adds (k + 1) / k points"
        ),
        "Section 2.1 updates the weights after every trade and every consensus, but does not say "
        "when each node switches.": (
            "when it applies the entry. Under this reading, two disjoint majorities can commit "
            "different entries, so our hardened profile uses joint consensus"
        ),
        "The timeout of 100 + 5 n ms, (7), starts an election, but the paper does not say how long "
        "a candidate waits.": (
            "for the same time, as in Raft. Under this reading, no leader is elected if votes take "
            "too long to return, so our hardened profile waits at least ten round trips"
        ),
        "In our copy, the penalties, (32) and (33), have lost their brackets.": (
            "a lost credit point costs one yuan; the lost points may multiply the loss instead. "
            "Under both readings, two parties without credit pay nothing if both default"
        ),
        "Section 5.2.2 attributes the time saved to the participation score.": (
            "the members whose replies a commit waits for earn it, and with fixed delays those are "
            "near the leader. The ledger accepts only a majority of its own, nearly equal weights, "
            "so it also credits the next nearest, about 15 members in all"
        ),
        "Section 6 leaves malicious members to later work.": (
            "no verdict involves one. Outside that assumption, one Byzantine member can fork any "
            "Raft; PBFT tolerates one with less than a third of the weight"
        ),
    },
)
