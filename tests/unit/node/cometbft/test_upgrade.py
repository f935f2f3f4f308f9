"""The move from CometBFT 0.38.25: its executable, its settings and the times of its blocks."""

import asyncio
import tomllib

import pytest

from gridpact.node.cometbft import config
from gridpact.node.cometbft.block_times import FOR_BLOCK, FOR_NIL, BlockTimeCheck
from gridpact.node.cometbft.release import ADVISORY, VERSION, describe_vulnerability

FORMER_CONFIG = """\
[p2p]
flush_throttle_timeout = "10ms"

[consensus]
timeout_propose = "9s"
timeout_commit = "150ms"
peer_gossip_sleep_duration = "10ms"
"""
FORMER_STATE_SYNC = """\
[statesync]
enable = false
rpc_servers = ""
trust_height = 0
trust_hash = ""
trust_period = "168h0m0s"
discovery_time = "30s"

# The operator added this table.
[instrumentation]
prometheus = true
"""


@pytest.mark.parametrize(
    ("release", "is_fixed"),
    [
        (VERSION, True),
        ("v0.38.27", True),
        ("v0.41.0", True),
        ("v0.38.25", False),
        ("v0.39.4", False),
        ("v0.40.0", False),
        ("v0.40.1-0.20260801000000-0123456789ab", False),
        ("(devel)", False),
    ],
)
def test_only_fixed_releases_pass_without_a_warning(tmp_path, release, is_fixed):
    program = tmp_path / "cometbft"
    program.write_text(f"\x7fELF\nmod\tgithub.com/cometbft/cometbft\t{release}\th1:abc=\n")
    warning = describe_vulnerability(program)
    assert warning == "" if is_fixed else ADVISORY in warning


def test_an_empty_or_missing_program_gets_a_warning(tmp_path):
    (tmp_path / "empty").touch()
    assert all(describe_vulnerability(tmp_path / name) for name in ("empty", "missing"))


def test_former_settings_are_upgraded_once_and_edits_are_kept(tmp_path):
    path = tmp_path / config.CONFIG
    path.parent.mkdir(parents=True)
    config.write_config(tmp_path, "werk", "", config.Timing())
    current = tomllib.loads(path.read_text())
    path.write_text(FORMER_CONFIG)
    config.upgrade_config(tmp_path)
    upgraded = tomllib.loads(path.read_text())
    assert upgraded["consensus"].pop("timeout_propose") == "9s"
    assert all(upgraded[table].items() <= current[table].items() for table in upgraded)
    for edited in (path.read_text().replace("30ms", "10ms"), FORMER_CONFIG.replace("10ms", "5ms")):
        path.write_text(edited)
        config.upgrade_config(tmp_path)
        assert (
            path.read_text().partition("\n[statesync]")[0] == edited.partition("\n[statesync]")[0]
        )


@pytest.mark.parametrize(
    ("stored", "fetchers"),
    [
        (FORMER_STATE_SYNC, 1),
        (FORMER_STATE_SYNC.replace("[statesync]", " [statesync] # ours").rstrip(), 1),
        (FORMER_STATE_SYNC.partition("\n\n")[0], 1),
        (FORMER_STATE_SYNC.replace("enable", "chunk_fetchers = 3\nenable"), 3),
    ],
)
def test_state_sync_gets_one_patient_fetcher_and_keeps_other_settings(tmp_path, stored, fetchers):
    path = tmp_path / config.CONFIG
    path.parent.mkdir(parents=True)
    path.write_text(stored)
    config.upgrade_config(tmp_path)
    text, expected = path.read_text(), tomllib.loads(stored)
    expected["statesync"] |= {"chunk_fetchers": fetchers, "chunk_request_timeout": "110s"}
    assert tomllib.loads(text) == expected
    assert set(stored.splitlines()) <= set(text.splitlines())
    config.upgrade_config(tmp_path)
    assert path.read_text() == text

    config.write_state_sync(tmp_path, "a:1,b:1", 7, "AB")
    trusted = {"enable": True, "rpc_servers": "a:1,b:1", "trust_height": 7, "trust_hash": "AB"}
    expected["statesync"] |= trusted
    assert tomllib.loads(path.read_text()) == expected


class Chain:
    """The RPC server of four equal validators, one of which precommitted nil at height 150."""

    def __init__(self, next_time):
        self.next_time, self.commits_read = next_time, 0

    async def exchange(self, calls):
        self.commits_read += len(calls)
        return [{"result": {"signed_header": {"commit": self.commit(c["id"])}}} for c in calls]

    def commit(self, height):
        votes = [
            {"block_id_flag": FOR_BLOCK, "validator_address": name, "timestamp": f"10:00:{time}Z"}
            for name, time in zip("abcd", ("09", "01.55", "01", "01.5"), strict=True)
        ]
        if height == 150:
            votes[0]["block_id_flag"] = FOR_NIL
        return {"signatures": votes}

    async def call(self, method, height, **_):
        if method == "validators":
            return {"validators": [{"address": name, "voting_power": "2"} for name in "abcd"]}
        assert height == "151"
        return {"header": {"time": f"10:00:{self.next_time}Z"}}


@pytest.mark.parametrize(("time", "is_valid"), [("01.5", True), ("01.55", False), ("01", False)])
def test_a_block_time_that_counted_a_nil_vote_is_found(time, is_valid):
    chain = Chain(time)

    async def run():
        check = BlockTimeCheck(chain)
        assert await check.are_valid(150)
        assert await check.are_valid(151) == is_valid
        assert chain.commits_read == 150
        assert await check.are_valid(300) == is_valid

    asyncio.run(run())
