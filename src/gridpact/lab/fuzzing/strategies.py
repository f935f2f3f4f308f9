"""Hypothesis strategies that generate encodings of msgspec types.

Fields and limits are read from the types, so a new type needs no change here.
"""

from collections import defaultdict, deque
from collections.abc import Sequence
from typing import Any

import hypothesis
import msgspec
from hypothesis import strategies as st
from msgspec import inspect

from gridpact.core.errors import invariant
from gridpact.core.units import INT64_MAX, INT64_MIN

Plain = Any
"""Result of untyped MessagePack decoding: numbers, bytes, strings and lists of them."""

RUN = 8
"""Examples per Hypothesis run. Longer runs mostly produce variations of earlier examples."""
KEPT = 12
"""Number of recent values of each field that are remembered for reuse."""
BYTES_MAX, ITEMS_MAX = 80, 3
"""Default size limits for types that declare none."""
EDGES = (0, 1, 2, 127, 128, 2**31 - 1, 2**31, 2**32, 2**62, 2**62 + 1, INT64_MAX, -1, INT64_MIN)
"""Integers at the boundaries of fields and of encodings."""

pack = msgspec.msgpack.encode


def examples[Drawn](strategy: st.SearchStrategy[Drawn], count: int, seed: int) -> list[Drawn]:
    """Draw `count` values; the same seed draws the same ones."""
    drawn: list[Drawn] = []

    @hypothesis.settings(
        max_examples=RUN,
        database=None,
        deadline=None,
        phases=[hypothesis.Phase.generate],
        suppress_health_check=list(hypothesis.HealthCheck),
    )
    @hypothesis.given(strategy)
    def draw(value: Drawn) -> None:
        drawn.append(value)

    while len(drawn) < count:
        before = len(drawn)
        hypothesis.seed(seed + before)(draw)()
        del drawn[before]  # Every run starts with the simplest value.
    return drawn[:count]


class Shapes:
    """Strategies for encoded structs that reuse values known to a ledger.

    Purely random input is rejected at its first unknown name; known names and times reach deeper
    code.
    """

    def __init__(self) -> None:
        self._known: defaultdict[str, deque[Plain]] = defaultdict(lambda: deque(maxlen=KEPT))
        """Recent values, keyed by field name and type, and also by type alone."""

    def learn(self, struct: type[msgspec.Struct], data: bytes) -> None:
        """Remember all values in an encoded struct."""
        self._learn(inspect.type_info(struct), "", msgspec.msgpack.decode(data))

    def _learn(self, shape: inspect.Type, name: str, value: Plain) -> None:
        for key in (f"{name} {shape}", f" {shape}"):
            if value not in self._known[key]:
                self._known[key].append(value)
        if isinstance(shape, inspect.StructType):
            parts = value[len(value) - len(shape.fields) :]  # without the tag
            for field, part in zip(shape.fields, parts, strict=True):
                self._learn(field.type, field.name, part)
        elif isinstance(shape, inspect.ListType | inspect.VarTupleType):
            for item in value:
                self._learn(shape.item_type, name, item)

    def of(self, struct: Any) -> st.SearchStrategy[bytes]:
        """Return a strategy for valid encodings of a struct or a union of structs."""
        decode = msgspec.msgpack.Decoder(struct).decode

        def is_good(data: bytes) -> bool:
            # Some types validate several fields together.
            try:
                decode(data)
            except msgspec.ValidationError:
                return False
            return True

        return self._of(inspect.type_info(struct), "").map(pack).filter(is_good)

    def _of(self, shape: inspect.Type, name: str) -> st.SearchStrategy[Plain]:
        """Return a strategy for a field that favours known values and their neighbours."""
        drawn = self._any(shape, name)
        known = list(self._known.get(f"{name} {shape}") or self._known.get(f" {shape}") or ())
        if not known:
            return drawn
        again = st.sampled_from(known)
        if isinstance(shape, inspect.IntType):
            low, high = _limits(shape)
            near = [number + step for number in known for step in (1, -1)]
            beside = [number for number in near if low <= number <= high]
            return st.one_of(*[again] * 5, st.sampled_from(beside or known), drawn)
        if isinstance(shape, inspect.StructType) and shape.fields:
            parts = [self._of(field.type, field.name) for field in shape.fields]
            changes = [
                st.tuples(st.just(index), part) for index, part in enumerate(parts, -len(parts))
            ]
            changed = st.builds(_replace_item, again, st.one_of(changes))
            mixed = st.one_of(changed, changed, changed, again, drawn)
            # The function hides the strategy's repr, which grows exponentially with nested structs.
            return st.none().flatmap(lambda _: mixed)
        return st.one_of(*[again] * 6, drawn)

    def _any(self, shape: inspect.Type, name: str) -> st.SearchStrategy[Plain]:
        """Return a strategy for all values that a type allows."""
        match shape:
            case inspect.IntType():
                low, high = _limits(shape)
                edges = [number for number in (low, high, *EDGES) if low <= number <= high]
                return st.sampled_from(edges) | st.integers(low, high)
            case inspect.StrType():
                return st.from_regex(shape.pattern or r"\A[a-z]*\Z", alphabet=_ASCII)
            case inspect.BytesType():
                max_size = shape.max_length or BYTES_MAX
                return st.binary(min_size=shape.min_length or 0, max_size=max_size)
            case inspect.ListType() | inspect.VarTupleType():
                min_size = shape.min_length or 0
                max_size = min(min_size + ITEMS_MAX, shape.max_length or INT64_MAX)
                return st.lists(
                    self._of(shape.item_type, name), min_size=min_size, max_size=max_size
                )
            case inspect.StructType():
                tag = [] if shape.tag is None else [st.just(shape.tag)]
                return st.tuples(*tag, *(self._of(part.type, part.name) for part in shape.fields))
            case inspect.TupleType():
                return st.tuples(*(self._of(item, name) for item in shape.item_types))
            case inspect.UnionType():
                return st.one_of([self._of(option, name) for option in shape.types])
            case inspect.EnumType():
                return st.sampled_from([member.value for member in shape.cls])
            case inspect.LiteralType():
                return st.sampled_from(shape.values)
            case inspect.BoolType():
                return st.booleans()
        invariant(isinstance(shape, inspect.NoneType), f"no strategy for {shape}")
        return st.none()


_ASCII = st.characters(min_codepoint=32, max_codepoint=126)


def _limits(shape: inspect.IntType) -> tuple[int, int]:
    low = INT64_MIN if shape.ge is None else shape.ge
    high = INT64_MAX if shape.le is None else shape.le
    return low, high


def _replace_item(values: Sequence[Plain], change: tuple[int, Plain]) -> list[Plain]:
    changed = list(values)
    changed[change[0]] = change[1]
    return changed
