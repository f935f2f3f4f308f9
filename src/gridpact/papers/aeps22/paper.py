"""The page of [AEPS22]: its experiments, headline results, figures and tables."""

import numpy as np

from gridpact.papers.aeps22.byzantine import cases
from gridpact.papers.aeps22.byzantine.rounds import PAPER as PAPER_PROFILE
from gridpact.papers.aeps22.byzantine.study import run_rounds
from gridpact.papers.aeps22.claims import CLAIMS
from gridpact.papers.aeps22.microgrids.case_study import run_case_study
from gridpact.papers.aeps22.microgrids.claims import PAPER_GAIN, PAPER_PENALTIES
from gridpact.papers.aeps22.microgrids.penalties import GROWING, Comparison
from gridpact.papers.aeps22.microgrids.study import SEEDS
from gridpact.papers.claims import Studies, numbers
from gridpact.papers.outline import Exhibit, Experiment, Paper, find_part
from gridpact.papers.page import Claim, percent

FAULTS = (
    cases.DEAD_FOLLOWER,
    cases.SILENT_FOLLOWER,
    cases.CALLING_FOLLOWER,
    cases.DEAD_LEADER,
    cases.MOVED_MONEY,
)
"""The cases of section 3.3."""


def list_headlines(studies: Studies) -> list[Claim]:
    """Return the main results."""
    results = numbers(studies, "microgrids", "numbers")
    green, plain = results["bargain"], results["without_green_attribute"]
    gains = np.array(results["gains_with_errors_usd"]["rolling"])
    means = gains.mean(axis=0)
    penalties = Comparison(GROWING, results["penalties"][GROWING]["played"])
    sellers = [results["microgrids"].index(name) for name in PAPER_PENALTIES]
    savings = [1 - sum(day.rolling) / sum(day.unified) for day in penalties.played]
    correct = [
        result["right"]
        for result in numbers(studies, "byzantine", "rounds")
        if result["what"] in FAULTS and result["profile"] == PAPER_PROFILE
    ]
    return [
        Claim(
            "Gains of the four microgrids from the bargain",
            f"{PAPER_GAIN:,} USD each",
            " / ".join(f"{gain:,.0f}" for gain in green.gains) + " USD",
            "Ours is one bargain with perfect forecasts, on a day of our own, so the similar "
            "amount is no evidence. The paper clears hourly.",
        ),
        Claim(
            "Gains with hourly clearing and forecast errors",
            "equal before penalties",
            f"{means.min():,.0f} to {means.max():,.0f} USD (\N{PLUS-MINUS SIGN}"
            f"{gains.std(axis=0, ddof=1).max():,.0f} over {len(gains)} seeds)",
            "As we read the paper, each hour's bargain ignores what earlier trades did to the "
            "storage. The spread is the largest standard deviation.",
        ),
        Claim(
            "Traded energy if buyers value green energy",
            "more",
            f"{green.traded_kwh:,.0f} instead of {plain.traded_kwh:,.0f} kWh",
            "The amounts follow from the premium that we chose.",
        ),
        Claim(
            "Sellers' penalties that hourly clearing saves",
            " and ".join(percent(saving) for _, saving in PAPER_PENALTIES.values()),
            " and ".join(percent(penalties.cut(number)) for number in sellers)
            + f" over {len(savings)} seeds, fitted",
            f"Single seeds save {percent(min(savings))} to {percent(max(savings))} of the total. "
            "We lack the paper's forecast errors, and fitted the growth of ours.",
        ),
        Claim(
            "Correct clearing with one faulty delegate of three",
            "always",
            f"in {sum(correct)} of {len(correct)} cases",
            "We built SDBFT from these cases. Under our reading of its check, a leader that sends "
            "two different results gets both committed.",
        ),
    ]


def list_exhibits(studies: Studies) -> list[Exhibit]:
    """Return the counterparts of the paper's figures and tables."""
    market, consensus = studies["microgrids"], studies["byzantine"]
    positions = (
        "Sales are above zero and purchases below, with hourly clearing and perfect forecasts. If "
        "green energy has a value of its own (G), MG2 and MG3 sell more to MG1 and MG4 than if it "
        "has none (N). Other plans of equal cost can have different hourly volumes."
    )
    return [
        Exhibit("Table 1", find_part(market, "Devices of the microgrids"), is_folded=True),
        Exhibit("Figure 3", find_part(market, "positions", positions)),
        Exhibit("Figure 4", find_part(market, "hourly-gains")),
        Exhibit("Table 2", find_part(market, "Cost of the day in USD")),
        Exhibit("Table 2, gains", find_part(market, "gains")),
        Exhibit("Table 3", find_part(market, "Penalties for undelivered energy")),
        Exhibit("Figure 5a", find_part(consensus, "follower")),
        Exhibit("Figures 5b and 5c", find_part(consensus, "round")),
        Exhibit("Section 2.2", find_part(consensus, "messages")),
        Exhibit("Figure B1", find_part(market, "profiles"), is_folded=True),
        Exhibit(
            "Figure C1",
            "Our copy does not say which items of income and spending it shows, so table 2 gives "
            "only the totals.",
        ),
    ]


PAPER = Paper(
    key="AEPS22",
    title="Microgrids that bargain",
    citation="Wang Dong, Li Da, Feng Jingli, Jia Qiangang, Ping Jian, Yan Zheng: trusted "
    "autonomous electricity trading between microgrids that considers green attributes "
    "(in Chinese). Automation of Electric Power Systems 46(23), 2022.",
    summary="Microgrids plan their day jointly, trade green energy, and share the saving equally "
    "by Nash bargaining, which they repeat every hour with fresh forecasts. Some of them act as "
    "delegates and agree on each result by SDBFT, a simplified Byzantine fault-tolerant protocol.",
    experiments={
        "microgrids": Experiment(run_case_study, SEEDS),
        "byzantine": Experiment(run_rounds),
    },
    headlines=list_headlines,
    exhibits=list_exhibits,
    best="Table 2, gains",
    claims=CLAIMS,
    data={
        "loads, generation, devices, prices": (
            "a stand-in day that ships with the package, microgrids/aeps22.json. We built it with "
            "the paper's buyers and sellers, but did not calibrate it to the paper's gain"
        ),
        "forecast errors": (
            "5 % for the next hour, plus an independent 0.9 % for each further hour; half as much "
            "for loads. The 0.9 % counts as fitted, because it came closest to the paper's saving "
            "among the rates that we tried"
        ),
        "messages": "10 ms each, in a simulated network",
    },
    readings={
        "As we reconstruct (18), an hour's price follows from a logarithm that is undefined if "
        "storage makes that hour's surplus negative.": (
            "we use the closed form, in which all microgrids share the loss equally"
        ),
        "Our copy lacks (19), and does not show whether a buyer pays for undelivered energy for "
        "which it is compensated.": ("the buyer pays for the contracted energy and is compensated"),
        "Our copy does not say how followers verify a result.": (
            "they accept any plan with a proof of optimality, so a leader can get two results "
            "signed; the study also has followers that solve again and compare bytes"
        ),
        "Our copy names the five steps of SDBFT, but lacks their description and appendix A.": (
            "we follow the examples of section 3.3, and accept a request for a new leader if a "
            "majority makes the same request"
        ),
    },
)
