"""Labels for tables that become lists on phones."""

from lxml import html
from markupsafe import Markup

from gridpact.apps.web.framework.tables import label_cells

TABLE = Markup(
    "<thead><tr><th>Member</th><th>Due</th><th><a>{heading}</a></th><th>{last}</th></tr></thead>"
    '<tr><td>{name}</td><td class="num">1</td><td>2</td><td><a>Open</a></td></tr>'
    '<tr><td colspan="2">Total</td><td>2</td><td></td></tr>'
)


def test_cells_get_the_heading_of_their_column_and_texts_stay_text():
    text, action = '"><td x>&', Markup('<span class="unseen">Action</span>')
    table = label_cells(TABLE.format(heading=text, name=text, last=action))
    cells = html.fromstring(f"<table>{table}</table>").xpath("//td")
    assert [cell.get("data-label") for cell in cells] == [None, "Due", text, None, None, text, None]
    assert cells[0].text == text


def test_a_table_without_actions_is_unchanged():
    table = TABLE.format(heading="kWh", name="Ada", last="Amount")
    assert label_cells(table) == table
