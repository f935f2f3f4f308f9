"""Replication progress when the leader's picture of a follower is stale or wrong."""

from dataclasses import replace

from gridpact.consensus.raft.progress import Progress


def progress_at(index: int) -> Progress:
    """Return the progress of a follower whose log matches up to an index."""
    progress = Progress(index + 1)
    progress.record_send(1)
    assert progress.record_match(index)
    return progress


def test_one_rejection_does_not_go_below_the_match_index() -> None:
    progress = progress_at(30)
    progress.record_send(4)
    assert progress.record_rejection(3)
    assert (progress.matched, progress.next_index) == (30, 31)


def test_a_follower_that_lost_its_log_is_replicated_again() -> None:
    progress = progress_at(30)
    progress.record_send(4)
    assert progress.record_rejection(1)
    progress.record_send(0)
    assert progress.record_rejection(1)
    assert (progress.matched, progress.next_index) == (0, 1)
    progress.record_send(5)
    assert progress.record_match(5)
    assert progress.matched == 5


def test_a_reply_to_an_earlier_term_changes_nothing() -> None:
    fresh, known = Progress(1), progress_at(30)
    fresh.record_send(0)
    known.record_send(4)
    for progress in (fresh, known):
        before = replace(progress)
        assert not progress.record_rejection(0)
        assert progress == before


def test_a_duplicate_reply_does_not_resend_a_snapshot() -> None:
    progress = progress_at(30)
    progress.waiting = True
    assert not progress.record_match(30)
    assert progress.waiting
    assert progress.record_match(40)
    assert not progress.waiting


def test_an_accepted_probe_ends_probing_without_advancing() -> None:
    progress = progress_at(30)
    progress.probe()
    progress.record_send(0)
    assert not progress.record_match(30)
    assert not progress.waiting
    assert not progress.probing
