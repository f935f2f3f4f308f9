"""The countries of the SEPA area, by IBAN prefix. Territories use the prefix of their state."""

from stdnum import iban

_EEA = frozenset({
    "AT", "BE", "BG", "CY", "CZ", "DE", "DK", "EE", "ES", "FI", "FR", "GR", "HR", "HU", "IE",
    "IS", "IT", "LI", "LT", "LU", "LV", "MT", "NL", "NO", "PL", "PT", "RO", "SE", "SI", "SK",
})  # fmt: skip
_OUTSIDE_EEA = frozenset({"AD", "AL", "CH", "GB", "GI", "MC", "MD", "ME", "MK", "RS", "SM", "VA"})


def is_outside_sepa(account: str) -> bool:
    """Tell whether a text is a valid IBAN of a country outside the SEPA area."""
    return iban.compact(account)[:2] not in _EEA | _OUTSIDE_EEA and iban.is_valid(account)


def is_outside_eea(account: str) -> bool:
    """Tell whether an IBAN is of a SEPA country outside the European Economic Area."""
    return iban.compact(account)[:2] in _OUTSIDE_EEA
