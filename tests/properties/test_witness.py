"""Whatever the office imports and when, an honest witness lets only the true readings be billed."""

from random import Random

from tests.support.oversight_cases import FILE, WitnessBench
from tests.support.searches import seeds

from gridpact.core.model import Verdict
from gridpact.ledger.days.checks import Reason

FALSE_FILES = ({"sun": [500] * 4}, {"ann": [-900] * 4}, {"hydro": [900] * 4})


def compare(bench, imported):
    """Send the honest witness's results, given the files that the office has imported last."""
    for member in bench.members:
        if bench.read_check(member).file is None or not imported:
            continue
        reason = None if imported.get(member) == FILE.get(member, []) else Reason.DIFFERENT
        reason = reason if member in imported else Reason.NOT_ON_LEDGER
        bench.accept(bench.confirm(member, reason=reason))


@seeds(12, 400)
def test_a_day_that_nobody_released_is_billed_like_the_true_file(seed):
    rng, bench, imported = Random(seed), WitnessBench(members=(*FILE, "hydro")), {}

    def import_file(file):
        bench.import_file(file)
        imported.update(file)

    steps = (
        lambda: import_file(FILE),
        lambda: import_file(rng.choice(FALSE_FILES)),
        lambda: bench.enrol("hydro", until=rng.choice(["2023-02-01", "2099-01-01"])),
        lambda: compare(bench, imported),
    )
    bench.enrol("hydro", until="2023-02-01")
    for step in rng.choices(steps, k=3):
        step()
    bench.finish_day()
    for step in rng.choices(steps, k=6):
        step()
        if bench.bill_day() == Verdict.ACCEPTED:
            require_true_bill(bench)
    # The office gives up, and a release ends whatever is left of its attempts.
    import_file(FILE)
    bench.enrol("hydro", until="2023-02-01")
    compare(bench, imported)
    for member in bench.members:
        if bench.read_check(member).check.used:
            bench.accept(bench.release(member))
    assert bench.bill_day() == Verdict.ACCEPTED
    require_true_bill(bench)


def require_true_bill(bench):
    """Assert that Ann has paid for Sun's 1,200 Wh, at the middle of the band of prices."""
    totals = [bench.sum_period(member) for member in bench.members]
    assert totals == [-1200 * 180_000, 1200 * 180_000, 0]
