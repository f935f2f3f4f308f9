"""Recognition of a message in the finished text of a document."""

import re
from copy import copy
from functools import cache
from typing import TYPE_CHECKING

if TYPE_CHECKING:
    from gridpact.core.text.translation import Message, Translator


def fill_wording(message: Message, values: dict[str, str], translator: Translator) -> str:
    """Render a message with other values for its parameters."""
    filled = copy(message)
    filled.parameters = dict(values)
    return translator.render(filled)


@cache
def compile_wording(message: Message, translator: Translator) -> re.Pattern[str]:
    """Return the pattern of a message in a language, with a named group for each parameter."""
    parts = fill_wording(message, {name: f"\0{name}\0" for name in message.parameters}, translator)
    return re.compile(
        "".join(
            f"(?P<{part}>.+?)" if index % 2 else re.escape(part)
            for index, part in enumerate(parts.split("\0"))
        )
    )
