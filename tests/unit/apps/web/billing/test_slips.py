"""Both front ends point out a forgotten replacement, and the direction of a manual row."""

from datetime import date

from tests.support.clock import move_clock
from tests.unit.apps.cli.small_run import call
from tests.unit.apps.web.office_client import clicking, words_of


def test_a_cancelled_invoice_is_listed_until_it_is_replaced(own):
    def is_listed():
        with clicking(own, today=date(2027, 2, 3)) as client:
            texts = words_of(client.get("/office/closing")), call("community", "status", own).out
        (result,) = {"2026-0001 (Ada Moser) is cancelled" in text for text in texts}
        return result

    move_clock(date(2027, 2, 3))
    assert call("community", "cancel", own, "2026-0001").code == 0
    assert is_listed()
    assert call("community", "close", own, "2026-11").code == 0
    assert not is_listed()


def test_a_manual_row_says_who_pays(own):
    for amount, options, effect in (
        ("3.50", (), "owes"),
        ("-3.50", (), "gets"),
        ("3.50", ("--credit-note",), "gets"),
        ("-3.50", ("--credit-note",), "owes"),
    ):
        done = call("community", "row", "add", own, "Sun GmbH", "Fee", "--amount", amount, *options)
        assert f"Sun GmbH {effect} " in done.out
        assert "-" not in done.out
