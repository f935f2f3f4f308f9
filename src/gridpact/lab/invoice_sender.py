"""The sender's details with which benchmarks and rehearsals can issue invoices."""

from pathlib import Path

_SENDER = {
    "street": "Hauptplatz 1",
    "town": "Wien",
    "tax_number": "12 345/6789",
    "iban": "AT611904300234573201",
}


def add_sender(settings: str) -> str:
    """Return the text of a new `community.toml` with the details that invoices require."""
    for name, value in _SENDER.items():
        settings = settings.replace(f'{name} = ""', f'{name} = "{value}"')
    return settings


def fill_in_sender(path: Path) -> None:
    """Add the invoice sender's details to a new community's settings file."""
    path.write_text(add_sender(path.read_text("utf-8")), "utf-8")
