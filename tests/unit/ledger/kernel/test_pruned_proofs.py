"""Proofs from a stream of contents equal those of the whole map."""

import pytest

from gridpact.core.codec import sha256
from gridpact.ledger.kernel.statemap import StateMap, prove_contents


@pytest.mark.parametrize("size", [0, 1, 2, 4, 7, 20, 70, 2000])
def test_present_and_absent_keys_get_the_proofs_of_the_whole_map(size):
    contents = {b"%d" % number: sha256(b"%d" % number) for number in range(size)}
    whole = StateMap.empty().with_changes(contents)
    for keys in ([], [b"0"], [b"%d" % number for number in range(size - 20, size + 20)]):
        expected = whole.root, {key: whole.prove(key) for key in keys}
        assert prove_contents(contents.items(), keys) == expected
