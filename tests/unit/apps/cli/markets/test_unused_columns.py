"""`gridpact market clear` names the columns of its files that it does not use."""

from pathlib import Path

import pytest
from tests.unit.apps.cli.small_run import call

NOON = "2024-06-01 12:00"
FILES = {
    "orders": "order_id,participant,slot,side,price,energy_kwh\na,x,1,bid,0.3,1\nb,y,1,offer,0.1,1",
    "blocks": "order_id,slot,side,price,energy_kwh\na,1,bid,0.3,1\nb,1,offer,0.1,1",
    "meters": f"start,meter,import_kwh,export_kwh\n{NOON},ada,1,0\n{NOON},sun,0,1",
    "theirs": f"start,meter,allocated_kwh\n{NOON},ada,1\n{NOON},sun,0",
    "deals": f"start,end,seller,buyer,energy_kwh,price\n{NOON},2024-06-01 12:15,sun,ada,1,0.2",
}
TARIFF = ("--retail", "0.3", "--feed-in", "0.1")


@pytest.mark.parametrize(
    "arguments",
    [
        ("auction", "orders"),
        ("blocks", "blocks"),
        ("sharing", "meters", "--against", "theirs"),
        ("bilateral", "deals", "--readings", "meters", *TARIFF),
    ],
    ids=lambda arguments: arguments[0],
)
def test_an_unused_column_is_named_and_changes_nothing(tmp_path: Path, arguments: tuple) -> None:
    market, *rest = arguments
    paths = {name: tmp_path / f"{name}.csv" for name in rest if name in FILES}
    command = ("market", "clear", market, *(paths.get(word, word) for word in rest), "--json")
    for name, path in paths.items():
        path.write_text(f"{FILES[name]}\n")
    plain = call(*command)
    assert (plain.code, plain.err) == (0, "")
    for name, path in paths.items():
        header, *rows = FILES[name].splitlines()
        path.write_text("".join([f"{header},zone_{name}\n", *(f"{row},north\n" for row in rows)]))
    wider = call(*command)
    assert wider.json == plain.json
    assert all(f"'zone_{name}'" in wider.err for name in paths)
