"""The `lab fuzz --certificates` command and its report."""

from tests.unit.apps.cli.small_run import call


def test_tampered_certificates_are_counted() -> None:
    done = call("lab", "fuzz", "--certificates", "--count", "170", "--seed", "4", "--json")
    assert done.code == 0
    assert done.json["tried"] == 170
    assert done.json["violations"] == []
    assert done.json["refused"]["transfer_nano: TRANSFERS_WRONG"] == 10


def test_one_thing_is_broken_at_a_time() -> None:
    done = call("lab", "fuzz", "--certificates", "--frames")
    assert done.code == 2
    assert "--certificates: cannot be combined with --frames" in done.err
