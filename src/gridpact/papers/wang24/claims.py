"""Claims of [WANG24]: a two-stage auction, and delegates elected by score."""

from gridpact.papers.claims import (
    Control,
    PaperClaim,
    Studies,
    by_construction,
    compare_with_control,
    from_claim,
    from_numbers,
    not_simulated,
    numbers,
    on_stand_in,
    unknown,
)
from gridpact.papers.outline import describe_spread
from gridpact.papers.page import percent
from gridpact.papers.wang24.auction.stages import NEW_QUOTES
from gridpact.papers.wang24.auction.study import BUYER_GAIN, OUR_DAYS, SELLER_GAIN
from gridpact.papers.wang24.delegates.study import PLAIN, SEATED, SEATED_BY_LOT, SOON, SOON_BY_LOT

ONE_READING = "untested, because only our reading of section 4.2 contradicts it"


def _median(studies: Studies, variant: str) -> list[float]:
    """Return the median fraction of malicious delegates in each round."""
    return [
        float(fraction) for fraction in numbers(studies, "delegates", "shares", variant, "median")
    ]


def describe_gain(studies: Studies, side: str, rule: str = NEW_QUOTES) -> str:
    """Format the gain of the `sellers` or `buyers` under a rule for the second stage."""
    return describe_spread(numbers(studies, "auction", side, rule).tolist(), percent)


def _gain(claim: str, side: str, theirs: float) -> PaperClaim:
    """Return the claim of a published gain, which our data cannot test."""
    answer = unknown(OUR_DAYS, lambda studies: describe_gain(studies, side))
    return PaperClaim("4.1", claim, percent(theirs), answer)


CLAIMS = (
    PaperClaim(
        "4.1",
        "hourly loads of three buyers and generation of four sellers",
        "from the data sets ElectricityLoadDiagrams and NREL",
        unknown("our copy names neither the day nor the series", "a year of SimBench"),
    ),
    _gain("sellers' gain over the feed-in tariff", "sellers", SELLER_GAIN),
    _gain("buyers' saving against the retail tariff", "buyers", BUYER_GAIN),
    PaperClaim(
        "4.1",
        "the market runs as a contract on a private Ethereum chain",
        "yes; neither gas nor time is given",
        not_simulated("the command 'gridpact lab study ethereum' runs it separately"),
    ),
    PaperClaim(
        "3.2.2",
        "two stages take less work than a continuous auction",
        "yes",
        unknown("the paper measures neither"),
    ),
    PaperClaim(
        "3.3.2",
        "approvals of half of the delegates are enough for a block",
        "yes, not counting the proposer",
        by_construction(
            "N/2 of the other delegates and the proposer are always a strict majority",
            on_stand_in(
                from_claim(
                    "delegates",
                    "approvals of half of the delegates are enough for a block",
                    lambda studies: not numbers(studies, "delegates", "halves_fork", "paper"),
                ),
                "untested, because our profile omits the paper's exchange of hashes",
            ),
        ),
    ),
    PaperClaim(
        "3.3.2",
        "delegates agree on the paths that traded energy takes",
        "yes",
        unknown(
            "the paper gives no routing algorithm, and leaves it to further research",
            "cheapest paths with spare capacity, as in the command 'gridpact market route'",
        ),
    ),
    PaperClaim(
        "4.2, figure 3",
        "with elections by score, malicious delegates stay below half for 24 rounds",
        "never above 50 %",
        on_stand_in(
            compare_with_control(
                lambda studies: numbers(studies, "delegates", "highest", SOON),
                lambda highest: highest <= 0.5,
                lambda highest: f"at most {percent(highest)} in any sample",
                Control(
                    "delegates drawn by lot, with the same bans",
                    lambda studies: numbers(studies, "delegates", "highest", SOON_BY_LOT),
                ),
                chosen="we assume an election in every round, and that a malicious delegate is "
                "always banned and is honest after its ban; with our reading of the queue in "
                "3.3.2, the share exceeds half",
            ),
            ONE_READING,
        ),
    ),
    PaperClaim(
        "4.2, figure 3",
        "malicious delegates stay below half even if nodes stay malicious permanently",
        "never above 50 %; our copy does not say which nodes can turn, or for how long",
        on_stand_in(
            compare_with_control(
                lambda studies: max(_median(studies, SEATED)),
                lambda peak: peak <= 0.5,
                lambda peak: f"the median peaks at {percent(peak)} if only seated delegates turn",
                Control(
                    "delegates drawn by lot, with the same bans",
                    lambda studies: max(_median(studies, SEATED_BY_LOT)),
                ),
                chosen="our reading decides the result: if all 150 nodes can turn, only 12 stay "
                "honest, and no election could keep the share below half",
            ),
            ONE_READING,
        ),
    ),
    PaperClaim(
        "4.2, figure 3",
        "with plain DPoS, the share of malicious delegates keeps growing",
        "yes",
        unknown(
            "our plain DPoS never replaces a delegate, so the share must grow; our copy does not "
            "describe the paper's",
            lambda studies: (
                f"{100 * _median(studies, PLAIN)[0]:.0f} to "
                f"{100 * _median(studies, PLAIN)[-1]:.0f} %"
            ),
        ),
    ),
    PaperClaim(
        "4.2, figure 3",
        "plain DPoS starts with many more malicious delegates",
        "yes",
        on_stand_in(
            from_numbers(
                lambda studies: (
                    f"{100 * _median(studies, PLAIN)[0]:.0f} %, and "
                    f"{100 * _median(studies, SOON)[0]:.0f} % with elections by score"
                ),
                lambda studies: _median(studies, PLAIN)[0] > 1.5 * _median(studies, SOON)[0],
                otherwise="our nodes start without a delivery record from which to compute a "
                "score, and our copy does not give the paper's initial state",
            )
        ),
    ),
)
