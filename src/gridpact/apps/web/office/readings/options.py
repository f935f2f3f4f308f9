"""The options for reading meter files, which correspond to `--set` of the import command.

Their values are restricted, because the setting `profile` could name any file on the server.
"""

from functools import cache
from zoneinfo import available_timezones

from gridpact.apps.web.framework.forms import Form
from gridpact.core.text.translation import Message
from gridpact.energy.metering.catalogue import load_bundled_profiles

Choices = dict[str, Message | str]
FORMAT_OPTIONS: dict[str, tuple[Message, Choices]] = {
    "unit": (Message("Unit"), {"kwh": "kWh", "wh": "Wh", "mwh": "MWh", "kw": "kW", "w": "W"}),
    "values": (
        Message("The values are"),
        {"interval": Message("Amounts per interval"), "total": Message("Cumulative meter totals")},
    ),
    "label": (
        Message("A time marks"),
        {"start": Message("The start of its interval"), "end": Message("The end of its interval")},
    ),
    "dates": (
        Message("Order of dates"),
        {"day_first": Message("Day before month"), "month_first": Message("Month before day")},
    ),
    "decimal": (Message("Decimal separator"), {",": Message("Comma"), ".": Message("Point")}),
}
"""The label and choices of each option that a column mapping also has."""
_REJECT = Message("Reject the file")
_OTHER_OPTIONS: dict[str, tuple[Message, Choices]] = {
    "delimiter": (
        Message("Column separator"),
        {";": Message("Semicolon"), ",": Message("Comma"), "tab": Message("Tab"), "|": "|"},
    ),
    "duplicates": (
        Message("If a time occurs twice"),
        {"refuse": _REJECT, "first": Message("Use the first"), "last": Message("Use the last")},
    ),
    "absurd": (
        Message("If a value is impossible"),
        {"refuse": _REJECT, "substitute": Message("Treat it as a gap")},
    ),
    "split": (
        Message("If an interval is too long"),
        {"refuse": _REJECT, "even": Message("Divide it evenly")},
    ),
}
CODE_FIELDS = {
    "measured": Message("Codes of measured values"),
    "substitute": Message("Codes of substitute values"),
    "provisional": Message("Codes of provisional values"),
    "missing": Message("Codes of missing values"),
}


@cache
def list_options() -> dict[str, tuple[Message, Choices]]:
    """Return the label and choices of every option that has a list of values."""
    zones = sorted({*available_timezones(), *(f"{hours:+03}:00" for hours in range(-12, 15))})
    senders: Choices = {name: item.sender for name, item in load_bundled_profiles().items()}
    return {
        "profile": (Message("Sender's format"), senders),
        "time_zone": (Message("Time zone of the file"), {zone: zone for zone in zones}),
        **FORMAT_OPTIONS,
        **_OTHER_OPTIONS,
    }


def read_settings(form: Form) -> dict[str, str]:
    """Return the reader's settings for the options that are filled in."""
    settings = {
        name: form.read_choice(name, choices)
        for name, (_, choices) in list_options().items()
        if form.values.get(name)
    }
    if (highest_w := form.read_decimal("highest_w", 0)) is not None:
        settings["highest_w"] = str(highest_w)
    for quality in CODE_FIELDS:
        codes = form.read_text(quality).replace(",", " ").split()
        settings |= {f"quality.{code}": quality for code in codes}
    return settings
