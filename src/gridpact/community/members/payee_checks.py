"""Checks of changed names and bank accounts, which decide who pays and who is paid."""

import re
from difflib import get_close_matches
from typing import TYPE_CHECKING

from gridpact.community.findings import Finding, Level
from gridpact.community.member_types import key_of
from gridpact.core.text.translation import Message, join_messages

if TYPE_CHECKING:
    from collections.abc import Iterator, Sequence

    from gridpact.community.member_types import Member
    from gridpact.community.settings.sections import Sender

_SIMILARITY_MIN = 0.75
"""It joins Meier and Maier, but neither Maria and Martin nor Huber and Gruber."""
_SALUTATIONS = frozenset({"familie", "fam", "family", "frau", "herr", "mr", "mrs", "ms"})


def check_new_names(pairs: Sequence[tuple[Member, Member]]) -> Iterator[Finding]:
    """Ask about a name that may be another person's, and warn of any other new name.

    Args:
        pairs: each member before and after a change.
    """
    text = Message(
        "A renamed member keeps their account, invoices and mandate. If somebody else has "
        "moved in, end the membership and add a new member instead."
    )
    renamed = [(old, new) for old, new in pairs if old.name != new.name]
    strangers = [(old.name, new.name) for old, new in renamed if _may_be_successor(old, new)]
    for old, new in strangers:
        change = Message("{old} gets the name {new}.", old=old, new=new)
        yield Finding("member_renamed", Level.CONFIRM, join_messages(" ", change, text))
    if renamed and not strangers:
        yield Finding("member_renamed", Level.WARNING, text)


def check_new_accounts(pairs: Sequence[tuple[Member, Member]]) -> Iterator[Finding]:
    """Ask about an IBAN that moves to another member, and warn of any other new one.

    IBANs move if somebody sorts or shifts only one column of the member table.
    """
    changed = [(old, new) for old, new in pairs if old.party.iban != new.party.iban]
    holders = {key_of(old.party.iban): old.name for old, _ in changed if old.party.iban}
    moved = [
        (new.name, holders[iban])
        for old, new in changed
        if (iban := key_of(new.party.iban)) in holders and iban != key_of(old.party.iban)
    ]
    for name, holder in moved:
        text = Message(
            "{name} gets the IBAN that {holder} has had so far. Check that the table's rows have "
            "not slipped.",
            name=name,
            holder=holder,
        )
        yield Finding("bank_account_changed", Level.CONFIRM, text)
    if changed and not moved:
        text = Message(
            "A bank account changes, which affects all further direct debits and payouts. Make "
            "sure that the request came from the member."
        )
        yield Finding("bank_account_changed", Level.WARNING, text)


def check_own_account(old: Sender, new: Sender) -> Iterator[Finding]:
    """Warn of another bank account of the community. Its first one is only noted."""
    before, after = ((key_of(item.iban), item.compact_qr_iban) for item in (old, new))
    if before != after:
        text = Message(
            "The community's bank account changes. All further invoices and bank files name the "
            "new one."
        )
        yield Finding("bank_account_changed", Level.WARNING if any(before) else Level.NOTE, text)


def _may_be_successor(old: Member, new: Member) -> bool:
    """Return whether a word of the name is replaced, other than the surname at a marriage."""
    old_words, new_words = _split_name(old.name), _split_name(new.name)
    dropped, added = _list_missing(old_words, new_words), _list_missing(new_words, old_words)
    if dropped == old_words:
        return True
    if not (dropped and added):  # A spelling is corrected, or a partner is added or removed.
        return False
    # Ada Moser may become Ada Kern, but Carl Moser is her son, and a new account suggests a move.
    has_other_account = bool(old.party.iban) and key_of(old.party.iban) != key_of(new.party.iban)
    return dropped != old_words[-1:] or has_other_account


def _split_name(name: str) -> list[str]:
    return [word for word in re.findall(r"\w+", name.casefold()) if word not in _SALUTATIONS]


def _list_missing(words: Sequence[str], others: Sequence[str]) -> list[str]:
    """Return the words that the others lack, even in another spelling or as an initial."""
    return [
        word
        for word in words
        if not get_close_matches(word, others, cutoff=_SIMILARITY_MIN)
        and not any(word == other[0] or other == word[0] for other in others)
    ]
