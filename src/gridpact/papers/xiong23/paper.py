"""The page of [XIONG23]: its experiments, headline results, figures and tables."""

from gridpact.papers.claims import NOT_IN_COPY, Studies
from gridpact.papers.outline import Exhibit, Experiment, Paper, find_part
from gridpact.papers.page import Claim
from gridpact.papers.xiong23.claims import CLAIMS
from gridpact.papers.xiong23.consensus import study as consensus
from gridpact.papers.xiong23.contracts import study as contracts


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the main results."""
    stated = [claim for claim in CLAIMS if claim.theirs != NOT_IN_COPY][:3]
    findings = [(claim, claim.answer(studies)) for claim in stated]
    return [Claim(claim.claim, claim.theirs, found.ours, found.gap) for claim, found in findings]


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    return [
        Exhibit("Table 1", find_part(studies["contracts"], "Generators on the last day")),
        Exhibit("Table 2", find_part(studies["contracts"], "Consumers on the last day")),
        Exhibit("Tables 3 and 4", find_part(studies["consensus"], "elections")),
        Exhibit("Figures 1 to 3", find_part(studies["consensus"], "round-time")),
        Exhibit("Figures 4 to 6", find_part(studies["consensus"], "time-saved")),
        Exhibit(
            "Tables 5 to 7",
            find_part(
                studies["consensus"],
                "Total time for three leaders, one sample of round trips from U(10, 50) ms",
            ),
        ),
        Exhibit("Figure 7", find_part(studies["contracts"], "credit")),
        Exhibit("Figure 8", find_part(studies["consensus"], "credit")),
        Exhibit("Figure 9", find_part(studies["consensus"], "certificates")),
        Exhibit("Figure 10", find_part(studies["consensus"], "scores")),
    ]


PAPER = Paper(
    key="XIONG23",
    title="Raft with scores as voting weights",
    citation="X. Xiong, Y. Liu, H. Qu, Y. Cai: Power trading Raft consensus mechanism considering "
    "green certificate and carbon emission weights. Frontiers in Energy Research 11, "
    "2023.",
    summary="Thirty participants trade by contract. Fulfilling contracts and holding certificates"
    " raises a participant's score, which is its voting weight.",
    experiments={
        "consensus": Experiment(consensus.run_study, consensus.SEEDS),
        "contracts": Experiment(contracts.run_study),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Figures 4 to 6",
    claims=CLAIMS,
    data={
        "volumes, prices, carbon positions": (
            "random with seed 0, because our copy lacks tables 1 and 2. The mean volumes and "
            "carbon positions of participants 1, 2 and 5 are fitted so that these three win the "
            "elections of section 5.2.1"
        ),
        "tariff": "0.40, 0.75 and 0.04 yuan/kWh, section 5.1",
        "link delays": (
            "ours, uniformly distributed: 0.2 to 1 ms one way in elections, and round trips of 10 "
            "to 50 ms for the trends. Those of 16.5 to 43.5 ms are fitted to the saving in 5.2.3"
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
            "in the profile `paper`, when it applies the entry. Under this reading, two disjoint "
            "majorities can commit different entries, so `hardened` uses joint consensus"
        ),
        "The timeout of 100 + 5 n ms, (7), starts an election, but the paper does not say how long "
        "a candidate waits.": (
            "for the same time, as in Raft. Under this reading, no leader is elected if votes take "
            "too long to return, so `hardened` waits at least ten round trips"
        ),
        "In our copy, the penalties, (32) and (33), have lost their brackets.": (
            "a lost credit point costs one yuan; the lost points may multiply the loss instead. "
            "Under both readings, two parties without credit pay nothing if both default"
        ),
        "Section 5.2.2 attributes the time saved to the participation score.": (
            "so does our study, under our reading of (19). With our fixed delays, the members near "
            "the leader earn that score. An unweighted commit quorum of 13 out of 30 saves about "
            "as much, but needs 18 votes for an election"
        ),
        "Section 6 leaves malicious members to later work.": (
            "no verdict involves one. Outside that assumption, one Byzantine member can fork any "
            "Raft; PBFT tolerates one with less than a third of the weight"
        ),
    },
)
