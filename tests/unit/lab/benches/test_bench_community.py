"""The community benchmark runs its commands and reports their cost."""

from gridpact.lab.benches.community import bench_community


def test_a_day_of_the_village() -> None:
    figures = bench_community(days=1)["99 homes x 1 days"]
    assert 0 < figures["import_of_a_day_s"] <= figures["import_s"] < figures["all_commands_s"]
    assert figures["ledger_mb"] < figures["folder_mb"]
