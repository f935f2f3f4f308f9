"""Replicas compact their logs at the same blocks, wherever their logs begin."""

from gridpact.consensus.state_machine import Compact
from gridpact.core.codec import encode
from gridpact.node.replica import retained_blocks
from gridpact.node.replica.blocks import Point
from gridpact.node.replica.retained_blocks import RetainedBlocks


def point_at(height):
    return Point(height, bytes([height]) * 32)


def list_compactions(retained, heights, erasure=0):
    due = (retained.add(n, point_at(n), 1, erases=n == erasure) for n in heights)
    return [compact.height for compact in due if compact is not None]


def test_an_erasure_discards_the_log_and_begins_a_segment(monkeypatch):
    monkeypatch.setattr(retained_blocks, "PART_BLOCKS", 3)
    assert list_compactions(RetainedBlocks(), range(1, 18), erasure=8) == [3, 8, 11, 14]
    lagging = RetainedBlocks()
    list_compactions(lagging, range(1, 5))
    lagging.restart(point_at(8))
    assert list_compactions(lagging, range(9, 18)) == [11, 14]


def test_a_block_that_is_replayed_twice_does_not_take_the_point_back():
    retained = RetainedBlocks()
    list_compactions(retained, [1, 2])
    assert retained.add(3, point_at(1), 1, erases=True) == Compact(3, encode(point_at(2)))
