"""The recorder of the next release still fits the code and the table of verdicts."""

import msgspec
from tests.released import kinds, record, write
from tests.released.feeding import Stays
from tests.released.test_released import assert_sound


def test_recorded_ledger_audits_to_its_recorded_values(tmp_path):
    chain = kinds.LEDGERS["proposals"]
    write.record(tmp_path, chain.write, chain.resume, lambda _: (), ["party/operator"])
    record.remove_temporary_files(tmp_path)
    stays = msgspec.json.decode((tmp_path / "stays.json").read_bytes(), type=Stays)
    assert_sound(tmp_path / "ledger", stays)
