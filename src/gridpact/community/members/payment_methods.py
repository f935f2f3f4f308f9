"""The words with which member tables say how a member pays."""

import re
from collections.abc import Collection

from gridpact.community.members.columns import plain_name

_DEBIT = re.compile(
    r"(sepa ?)?(core|(basis ?)?lastschrift|(bank)?einzug|abbuchung|(direct )?debit)|sepa"
)
_TRANSFER = re.compile(r"(ü|ue)berweis|dauerauftrag|erlagschein|zahlschein|selbstzahl|transfer")
_METHOD = re.compile(
    r"zahl(ungs)? ?(art|weg|weise|methode|form)"
    r"|payment (method|type|mode)|(method|mode|means) of payment|(pays|paid) by"
)
_YES = {"ja", "j", "yes", "y", "x", "1", "true", "wahr"}


def is_direct_debit(column: str, cell: str) -> bool:
    """Return whether a payment method is collected. With any other, such as B2B, it is not."""
    word = plain_name(cell)
    return bool(_DEBIT.fullmatch(plain_name(column) if word in _YES else word))


def is_payment_column(column: str, cells: Collection[str]) -> bool:
    """Return whether a column's name or its cells suggest payment methods."""
    words = set(map(plain_name, cells)) - {""}
    if words and _METHOD.search(plain_name(column)):
        return True
    return any(is_direct_debit(column, word) or _TRANSFER.match(word) for word in words)
