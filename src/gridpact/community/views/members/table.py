"""The member table as an XLSX or CSV file that can be read again without a change."""

import csv
import io
from collections.abc import Sequence

from gridpact.community.member_types import Person
from gridpact.community.members.cells import escape_formula
from gridpact.community.members.fee_groups import format_groups
from gridpact.community.members.fields import SITE_LABELS, format_details, format_point
from gridpact.community.members.sites import TECHNOLOGIES
from gridpact.community.members.vat_statuses import format_statuses
from gridpact.community.modes.base import PRICE_FIELDS
from gridpact.community.modes.lookup import find_mode, get_mode
from gridpact.community.office import Office
from gridpact.community.settings import Settings
from gridpact.core.text.translation import Message, Translator

# Names and values are those that the reader knows, so they are not in the translation catalogue.
_HEADERS = {
    "id": ("Member number", "Mitgliedsnummer"),
    "name": ("Name", "Name"),
    "street": ("Street", "Straße"),
    "postcode": ("Postcode", "PLZ"),
    "town": ("Town", "Ort"),
    "country": ("Country", "Land"),
    "email": ("E-mail", "E-Mail"),
    "point": ("Metering point", "Zählpunkt"),
    "direction": ("Direction", "Richtung"),
    "state": ("State", "Status"),
    "from": ("From", "Von"),
    "to": ("To", "Bis"),
    "percent": ("Participation", "Teilnahmefaktor"),
    "share": ("Share", "Anteil"),
    "tariff": ("Tariff", "Tarif"),
    "price": ("Price ct/kWh", "Preis ct/kWh"),
    "plant": ("Plant kW", "Anlage kWp"),
    "battery": ("Battery kW", "Speicher kW"),
    "technology": ("Technology", "Technologie"),
    "co2": ("CO2 g/kWh", "CO2 g/kWh"),
    "bus": ("Bus", "Netzknoten"),
    "household": ("Household", "Haushalt"),
    "iban": ("IBAN", "IBAN"),
    "bic": ("BIC", "BIC"),
    "holder": ("Account holder", "Kontoinhaber"),
    "signed": ("Mandate date", "Mandatsdatum"),
    "mandate": ("Mandate", "Mandatsreferenz"),
    "last_used": ("Last direct debit", "Letzte Lastschrift"),
    "vat": ("VAT status", "USt-Status"),
    "vat_id": ("VAT id", "UID"),
    "tax_number": ("Tax number", "Steuernummer"),
    "group": ("Fee group", "Beitragsgruppe"),
    "own": ("Community-owned", "Gemeinschaftseigen"),
}
_GERMAN_VALUES = {
    "consumption": "Verbrauch",
    "generation": "Erzeugung",
    "both": "beides",
    "requested": "angefragt",
    "awaiting consent": "Zustimmung ausstehend",
    "active": "aktiv",
    "refused": "abgelehnt",
    "left": "ausgetreten",
    "yes": "ja",
    "no": "nein",
}
HINTS = {
    "id": Message("Leave it empty for the next free number. It is permanent once it is invoiced."),
    "name": Message("Required. A member with several metering points has a row for each."),
    "street": Message("Street and house number, for invoices."),
    "country": Message("A code such as AT or DE. Empty means the community's country."),
    "email": Message("Without one, invoices are printed."),
    "point": Message("As the grid operator writes it, for example on the electricity bill."),
    "from": Message("The first day of participation, such as 2027-01-01."),
    "to": Message("The last day of participation. Keep the row when a member leaves."),
    "percent": Message("The part of the energy that is shared. Empty means 100 %."),
    "share": Message("The share of the community's generation, if the sharing key is static."),
    "tariff": Message("The name of a tariff in the settings."),
    "group": Message("A fee that names a group is billed only to its members."),
    "price": Message("Empty means the tariff's price, or else the common one."),
    "plant": Message("For forecasts and certificates. With the battery, it limits offers."),
    "battery": Message("The power at which it discharges, not its capacity."),
    "technology": Message("A plant needs one if the community has certificates or traces CO₂."),
    "co2": Message("Per kWh of electricity. Empty means the default for gas or oil."),
    "bus": Message("Required if the community has a grid model."),
    "iban": Message("For direct debits and payouts."),
    "holder": Message("Only if it is not the member."),
    "signed": Message("Without a date, the member pays by bank transfer."),
    "mandate": Message("Empty means the member number."),
    "last_used": Message("Only for a mandate that was in use before."),
    "vat_id": Message("A business that feeds in needs a VAT id or a tax number."),
    "own": Message(
        "Yes for the community's own plant or charger. It shares energy, but gets no documents, "
        "fees or payments, and needs no address, IBAN or VAT status."
    ),
}
Rows = list[list[str]]


def get_hints(settings: Settings) -> dict[str, Message]:
    """Return the explanations of the columns."""
    return {**HINTS, **find_mode(settings.market).field_hints}


def tabulate_members(office: Office, people: Sequence[Person], translator: Translator) -> Rows:
    """Return the header and a row for each metering point. Without people, this is a template."""
    members = [person for person in people if not person.is_forgotten]
    is_german, sites = translator.language == "de", get_mode(office).read_sites(members)
    keys, statuses = _list_keys(office.settings), _name_statuses(office.settings, translator)
    rows = [[_HEADERS[key][is_german] for key in keys]]
    for person in members:
        details = format_details(person.member, sites[person.id])
        details["vat"] = format_statuses(person.member, statuses, "ab" if is_german else "from")
        details["group"] = format_groups(person.member.group_steps, "ab" if is_german else "from")
        for holding in person.member.points:
            cells = details | format_point(person.member, holding)
            for key in ("percent", "share", "price", "plant", "battery"):
                cells[key] = cells[key].replace(".", translator.decimal_symbol)
            cells |= {key: f"{cells[key]} %" for key in ("percent", "share") if cells[key]}
            if is_german:
                choices = ("direction", "state", "household", "own")
                cells |= {key: _GERMAN_VALUES[cells[key]] for key in choices if cells[key]}
            rows.append([cells[key] for key in keys])
            # The reader sums the power of all rows.
            details |= {"plant": "", "battery": "", "technology": "", "co2": ""}
    return rows


def write_csv(rows: Rows, translator: Translator) -> bytes:
    """Return the table as a CSV file that a spreadsheet in the reader's language opens."""
    text = io.StringIO()
    writer = csv.writer(text, delimiter=translator.list_separator)
    writer.writerows(map(escape_formula, row) for row in rows)
    return text.getvalue().encode("utf-8-sig")


def write_workbook(rows: Rows, settings: Settings, translator: Translator) -> bytes:
    """Return the table as an XLSX file, with a second sheet that explains its columns."""
    from xlsxwriter import Workbook
    from xlsxwriter.utility import xl_col_to_name

    content, choices = io.BytesIO(), _list_choices(settings, translator)
    with Workbook(content, {"in_memory": True}) as book:
        # In cells of text, a spreadsheet neither rounds a long number nor evaluates a formula.
        text, bold = book.add_format({"num_format": "@"}), book.add_format({"bold": True})
        sheet = book.add_worksheet(translator.gettext("Members"))
        guide = book.add_worksheet(translator.gettext("Explanations"))
        sheet.freeze_panes(1, 2)
        guide.set_column(0, 0, 22)
        guide.set_column(1, 1, 100)
        titles = translator.gettext("Column"), translator.gettext("Explanation")
        guide.write_row(0, 0, titles, bold)
        for column, (key, *cells) in enumerate(zip(_list_keys(settings), *rows, strict=True)):
            width = 36 if key in {"point", "iban"} else min(40, max(12, *map(len, cells)) + 2)
            sheet.set_column(column, column, width, text)
            for row, cell in enumerate(cells):
                sheet.write_string(row, column, cell, text if row else bold)
            hint = translator.render(get_hints(settings).get(key, ""))
            if key in choices:
                hint = translator.gettext("One of: {values}", values=", ".join(choices[key]))
            # With the bare name "Name", the reader could take this sheet for the table.
            guide.write_string(column + 1, 0, f"{xl_col_to_name(column)}: {cells[0]}")
            guide.write_string(column + 1, 1, hint)
    return content.getvalue()


def _list_keys(settings: Settings) -> list[str]:
    mode = find_mode(settings.market)
    unused = {*SITE_LABELS, *PRICE_FIELDS} - {*mode.site_fields, *mode.price_fields}
    if mode.issuer == "seller":
        unused.add("own")
    return [key for key in _HEADERS if key not in unused]


def _name_statuses(settings: Settings, translator: Translator) -> dict[str, str]:
    return {
        status: rule.words[0] if rule.words and translator.language == "de" else status
        for status, rule in settings.general_profile.vat.items()
    }


def _list_choices(settings: Settings, translator: Translator) -> dict[str, Sequence[str]]:
    words = list(_GERMAN_VALUES.values() if translator.language == "de" else _GERMAN_VALUES)
    return {
        "direction": words[:3],
        "state": words[3:8],
        "household": words[8:],
        "technology": TECHNOLOGIES,
        "vat": list(_name_statuses(settings, translator).values()),
    }
