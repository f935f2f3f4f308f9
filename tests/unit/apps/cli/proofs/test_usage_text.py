"""The text of a consumption statement, before and after a correction."""

from gridpact.apps.cli.proofs.usage_text import use_texts
from gridpact.core.model.certificates import DailyUse


def test_certificates_match_no_more_than_was_used() -> None:
    """A reading was halved after all of its energy had been covered."""
    use = DailyUse([0, 900], [2_000, 2_696], [4_119, 4_696], 7_000_000, 0, [])
    first, second, third, *_ = use_texts("use/ann/2024-03-09", use, [])
    assert "4696 Wh; retired certificates match 4696 Wh, 100.0 % of it" in first
    assert second.startswith("4119 Wh more were retired")
    assert third == "contractual carbon of this use: 7.000000 g"
