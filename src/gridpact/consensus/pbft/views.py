"""View numbers, which pack an epoch, a turn and a count of view changes into one integer.

Later views always have higher numbers. Ours: the paper needs only the count, because its membership
is static.
"""

_TURN = 1 << 20
"""Views per turn. A turn starts with each change block that keeps the same members and weights."""
_EPOCH = 1 << 40
"""Views per epoch. An epoch starts with each change of members or weights."""


def first_of_turn(view: int) -> int:
    """Return the first view of the turn after this one."""
    return (view // _TURN + 1) * _TURN


def first_of_epoch(view: int) -> int:
    """Return the first view of the epoch after this one."""
    return (view // _EPOCH + 1) * _EPOCH


def epoch_of(view: int) -> int:
    """Return the epoch of a view, which increases with each change of members or weights."""
    return view // _EPOCH


def turn_of(view: int) -> int:
    """Return the turn of a view, counted across epochs."""
    return view // _TURN


def replaced_in(view: int) -> int:
    """Return the number of view changes since the start of this view's turn."""
    return view % _TURN


def term_of(view: int) -> int:
    """Return a view number in decimal form for display: epoch, turn and view changes.

    >>> term_of(3), term_of(first_of_turn(3) + 1), term_of(first_of_epoch(3))
    (3, 1001, 1000000)
    """
    return (view // _EPOCH * 1000 + view % _EPOCH // _TURN) * 1000 + view % _TURN


def place_of(view: int) -> int:
    """Return the position of a view in the round-robin order of leaders.

    >>> place_of(0), place_of(2), place_of(first_of_turn(2)), place_of(first_of_epoch(2) + 1)
    (0, 2, 1, 1)
    """
    return view % _EPOCH // _TURN + view % _TURN
