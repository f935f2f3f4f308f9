"""The load generator on a failing network, and the choice of voting policy."""

import asyncio
from typing import Any, cast

import pytest

from gridpact.core.errors import GridpactError
from gridpact.lab.load import put_load
from gridpact.lab.workload import voting_on


class Failing:
    """An engine whose validator has lost its disk."""

    async def submit(self, _envelope: bytes, _payload: bytes) -> Any:
        raise GridpactError("the disk is full")


def test_a_validator_that_fails_is_one_error_whatever_the_number_of_clients() -> None:
    orders = [(b"envelope", b"payload")] * 8
    with pytest.raises(GridpactError, match="the disk is full"):
        asyncio.run(put_load(cast("Any", Failing()), orders, clients=4, batch=1))


@pytest.mark.parametrize(
    ("engine", "validators", "voting"),
    [
        ("sdbft", 5, "elected"),
        ("cometbft", 16, "elected"),
        ("sdbft", 4, "fixed"),
        ("raft", 5, "fixed"),
        ("improved-pbft", 5, "fixed"),
        ("unknown", 5, "fixed"),
    ],
)
def test_members_of_a_devnet_elect_where_they_can(
    engine: str, validators: int, voting: str
) -> None:
    assert voting_on(engine, validators) == voting
