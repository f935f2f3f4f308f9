"""Translatable messages for the validation errors that msgspec reports about `community.toml`."""

import re

from gridpact.core.text.translation import Message, join_messages, verbatim

_TYPES = {
    "str": Message("text in quotes"),
    "int": Message("a whole number"),
    "float": Message("a number"),
    "bool": Message("true or false"),
    "array": Message("a list in square brackets"),
    "object": Message("a section"),
}


def describe_validation_error(error: Exception) -> Message:
    """Keep msgspec's text for the terminal, and name the setting and its fault on pages."""
    text = str(error).replace("float | object", "float")  # a number was probably meant
    fault, _, path = text.partition(" - at `$.")
    page_text = join_messages(
        "; ", _describe_fault(fault, path.rstrip("`")) or text, Message("correct it")
    )
    remedy = "correct it (`gridpact community init` writes an example file)"
    return verbatim(f"{text}; {remedy}").in_browser(page_text)


def _describe_fault(fault: str, key: str) -> Message | None:
    if match := re.fullmatch(r"Expected `(.+)`, got `(.+)`", fault):
        expected, actual = (_TYPES.get(name, name) for name in match.groups())
        return Message(
            "{key} must be {expected}, not {actual}", key=key, expected=expected, actual=actual
        )
    if match := re.fullmatch(r"Expected `\w+` >= (.+)", fault):
        return Message("{key} must be at least {limit}", key=key, limit=match[1])
    if match := re.fullmatch(r"Expected `\w+` <= (.+)", fault):
        return Message("{key} must be at most {limit}", key=key, limit=match[1])
    if fault.startswith("Expected `str` matching regex") and key.endswith("country"):
        return Message("{key} must be two capital letters, such as AT", key=key)
    if match := re.fullmatch(r"Invalid enum value (.+)", fault):
        return Message("{value} is not possible for {key}", value=match[1], key=key)
    if match := re.fullmatch(r"Object (contains unknown|missing required) field `(.+)`", fault):
        key = f"{key}.{match[2]}" if key else match[2]
        if match[1] == "missing required":
            return Message("{key} is missing", key=key)
        return Message("{key} is not a setting", key=key)
    return None
