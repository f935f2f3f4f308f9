"""Messages as JSON values, so that a stored one can be shown in any language later."""

from collections.abc import Callable
from datetime import date, datetime
from decimal import Decimal
from typing import Any

from gridpact.core.text.translation import (
    DayRange,
    Energy,
    Message,
    Money,
    Parameter,
    Plain,
    join_messages,
)


def encode_message(message: Message) -> dict[str, Any]:
    """Return a message's template and its tagged parameters.

    >>> message = Message("To pay by {day}", day=date(2027, 1, 5))
    >>> decode_message(encode_message(message)) == message
    True
    """
    variant = message.browser_variant
    return {
        "template": [message.text, message.plural, message.context],
        "parameters": {name: _encode(value) for name, value in message.parameters.items()},
        "browser": variant and encode_message(variant),
    }


def decode_message(data: dict[str, Any]) -> Message:
    """Restore a message. It is shown in English if the catalogue has lost its template since."""
    message = join_messages("")  # `Message` itself takes only a literal template.
    message.text, message.plural, message.context = data["template"]
    message.parameters = {name: _decode(value) for name, value in data["parameters"].items()}
    message.browser_variant = data["browser"] and decode_message(data["browser"])
    return message


def _encode(value: Parameter | float) -> Any:
    match value:
        case str() | float():
            return value
        case Message():
            return ["Message", encode_message(value)]
        case Money() | Energy() | DayRange() | Plain():
            return [type(value).__name__, *map(_encode, value)]
        case date():
            return ["datetime" if isinstance(value, datetime) else "date", value.isoformat()]
        case Decimal():
            return ["Decimal", str(value)]
        case _:
            return value.__index__()  # NumPy's integers too


_DECODERS: dict[str, Callable[..., Any]] = {
    "Message": decode_message,
    "date": date.fromisoformat,
    "datetime": datetime.fromisoformat,
    **{kind.__name__: kind for kind in (Money, Energy, DayRange, Plain, Decimal)},
}


def _decode(value: Any) -> Any:
    return _DECODERS[value[0]](*map(_decode, value[1:])) if isinstance(value, list) else value
