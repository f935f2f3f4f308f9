"""The gains of [WANG24], 4.1, as a range over days, on some days of the study's year."""

from pathlib import Path

import numpy as np
import pytest
from tests.unit.apps.cli.small_run import call

from gridpact.papers.page import percent
from gridpact.papers.wang24.auction import stages, study
from gridpact.papers.wang24.auction.year import BUYERS, FEED_IN, RETAIL, SELLERS, Days, clear_days
from gridpact.papers.wang24.auction.year import load_year as whole_year

EVERY = 30


@pytest.fixture(scope="module")
def days() -> Days:
    year = whole_year()
    return Days(year.load_wh[:, ::EVERY], year.sun_wh[:, ::EVERY])


def test_gains_are_price_difference_times_traded_part(days: Days) -> None:
    """All quote the grid's prices, so each hour's matched energy trades at the midpoint."""
    cleared = clear_days(days)
    load, sun = days.load_wh.sum(axis=0), days.sun_wh.sum(axis=0)
    traded = np.minimum(load, sun).sum(axis=1)
    half_spread = (RETAIL - FEED_IN) / 2
    sunny = sun.sum(axis=1) > 0
    sellers = half_spread * traded[sunny] / (FEED_IN * sun.sum(axis=1)[sunny])
    assert cleared.seller_gain[sunny] == pytest.approx(sellers)
    assert cleared.buyer_gain == pytest.approx(half_spread * traded / (RETAIL * load.sum(axis=1)))


def test_a_seller_with_a_markup_is_matched_after_truthful_sellers(days: Days) -> None:
    def shading(_: int) -> np.ndarray:
        parts = np.zeros(len(BUYERS) + len(SELLERS))
        parts[len(BUYERS)] = 0.1
        return parts

    honest, shaded = clear_days(days).earned_nano, clear_days(days, shading).earned_nano
    assert shaded[0].sum() < honest[0].sum()
    assert shaded[1:].sum() > honest[1:].sum()


def test_the_study_reports_published_and_own_results(
    days: Days, tmp_path: Path, monkeypatch: pytest.MonkeyPatch
) -> None:
    monkeypatch.setattr(study, "load_year", lambda: days)
    monkeypatch.setattr(stages, "load_year", lambda _: days)
    monkeypatch.setattr(study, "DAY_STRIDE", 1)
    done = call("lab", "study", "auction", "--out", tmp_path / "out", "--json")
    assert done.code == 0, done.err
    assert done.json["claims"][0]["theirs"] == "16.7\u00a0%"
    gains = done.json["sellers"][stages.NEW_QUOTES]
    assert done.json["claims"][0]["ours"] == percent(np.mean(gains))
    assert [len(gain) for gain in done.json["shading"]["gain"].values()] == [11] * 3
    assert (tmp_path / "out" / "index.html").read_text("utf-8").count('id="plot-') == 3
    assert call("lab", "study", "auction", "--seeds", 2).code == 2
