"""Texts from other validators, in a form that is safe to print."""


def make_printable(text: str) -> str:
    """Blank the control characters in another validator's text, which a terminal would obey."""
    return "".join(sign if sign.isprintable() else " " for sign in text)
