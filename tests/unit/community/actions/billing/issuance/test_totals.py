"""Only a lump sum too small for a row may be missing from the documents."""

import pytest

from gridpact.community.actions.billing.issuance.totals import _compare_with_ledger
from gridpact.core.model import BillLine, LineKind


@pytest.mark.parametrize(
    ("energy_wh", "amount_nano", "is_explained"),
    [(0, 4_881_722, True), (0, 20_000_000, False), (30, 4_881_722, False)],
)
def test_a_tiny_share_of_a_microgrids_gain_needs_no_document(energy_wh, amount_nano, is_explained):
    reference = "community.2016-04-30.traded"
    line = BillLine(1_461_974_400, LineKind.SALE, 0, reference, energy_wh, 0, amount_nano)
    problems = list(_compare_with_ledger([line], [], "self_billed", "EUR"))
    assert (not problems) == is_explained
