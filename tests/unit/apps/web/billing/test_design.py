"""The community's logo and own texts on documents."""

import io
import struct
from datetime import UTC, datetime

import pytest
from pypdf import PdfReader
from tests.support.community_folder import KEY, TODAY, unlock
from tests.unit.apps.web.office_client import words_of

from gridpact.community.actions.backups.folders import back_up
from gridpact.community.actions.billing.issuance.cancellation import cancel
from gridpact.community.actions.billing.issuance.close import close
from gridpact.community.billing.design import DESIGN, LOGOS, read_design
from gridpact.community.invoicing.logo import BYTES_MAX, convert_logo
from gridpact.community.office import Office
from gridpact.core.errors import InputError

PATH = "/office/closing/design"
TEXTS = {"introduction": "Dear *neighbour* #panic()\r\n<b>$1$ & more", "closing": "Thank you."}


def svg(content='<circle cx="10" cy="10" r="9" fill="green"/>'):
    return f'<svg xmlns="http://www.w3.org/2000/svg" viewBox="0 0 20 20">{content}</svg>'.encode()


def read_pdf(data):
    """Return a PDF's text, the data of its pictures and its Factur-X."""
    reader = PdfReader(io.BytesIO(data))
    page = reader.pages[0]
    objects = [item.get_object() for item in page["/Resources"].get("/XObject", {}).values()]
    pictures = [item.get_data() for item in objects if item["/Subtype"] == "/Image"]
    return page.extract_text(), pictures, b"".join(reader.attachments.get("factur-x.xml", []))


def test_an_issued_document_keeps_its_logo_and_texts(own, office, tmp_path):
    assert "Saved." in office.post(PATH, data=TEXTS, files={"logo": ("a.svg", svg())}).text
    assert read_pdf(office.get(f"{PATH}/sample.pdf").content)[1]
    assert office.get(f"{PATH}/sample.png").content.startswith(b"\x89PNG")
    key = unlock(own / KEY)
    cancellation, _ = cancel(Office.open(own), "2026-0001", key, TODAY)
    assert "Thank you" not in read_pdf(cancellation.read_bytes())[0]
    old, *_, path = close(Office.open(own), "2026-11", key, TODAY)
    text, pictures, xml = issued = read_pdf(path.read_bytes())
    assert "Dear *neighbour* #panic()\n<b>$1$ & more" in text
    assert (len(pictures), b"&lt;b&gt;$1$ &amp; more" in xml) == (1, True)

    other = svg('<rect width="9" height="9"/>')
    office.post(PATH, data={"closing": "Goodbye."}, files={"logo": ("b.svg", other)})
    copy, _ = back_up(own, tmp_path / "usb", datetime.now(UTC))
    assert (read_design(copy), len(list((copy / LOGOS).iterdir()))) == (read_design(own), 2)
    old.unlink()
    path.unlink()
    close(Office.open(own), "2026-11", key, TODAY)
    assert read_pdf(path.read_bytes()) == issued
    assert read_pdf(old.read_bytes())[1] == []


def test_a_damaged_logo_does_not_block_billing(own, office):
    office.post(PATH, files={"logo": ("a.svg", svg())})
    next((own / LOGOS).iterdir()).write_bytes(b"\x89PNG damaged")
    path, _ = cancel(Office.open(own), "2026-0001", unlock(own / KEY), TODAY)
    assert read_pdf(path.read_bytes())[1] == []
    assert "lost or damaged" in office.get(PATH).text
    assert "lost or damaged" not in office.post(PATH, data={"remove_logo": "on"}).text


def test_bad_input_is_shown_at_its_field_and_saves_nothing(own, office):
    for data, files, error in (
        (TEXTS, {"logo": ("a.png", b"GIF89a")}, "not a PNG, JPEG or SVG"),
        ({"closing": "\U00010ffd"}, {"logo": ("a.svg", svg())}, "Choose the logo again"),
        ({"closing": "\U0010fffd"}, None, "No installed font"),
        ({"closing": "a\n" * 6}, None, "at most 5 lines"),
    ):
        page = office.post(PATH, data=data, files=files)
        assert (page.status_code, error in words_of(page)) == (422, True), error
        assert data["closing"].strip() in page.text
    assert not (own / DESIGN).exists()


@pytest.mark.parametrize(
    ("data", "error"),
    [
        (svg('<image href="other.png"/>'), "external reference"),
        (svg('<rect style="fill: url( other.svg#a)"/>'), "external reference"),
        (svg("<style>@import 'other.css';</style>"), "external reference"),
        (svg("<script>1</script>"), "has a script"),
        (b'<!DOCTYPE svg [<!ENTITY a "b">]>' + svg(), "ENTITY"),
        (svg("<g>" * 60 + "</g>" * 60), "too complex"),
        (svg().replace(b"0 0 20 20", b"0 0 9000 1"), "less than 1 mm"),
        (svg()[:-3], "damaged"),
        (b"<html/>", "damaged"),
        (b"", "damaged"),
        (b"\xff\xd8\xff\xe0\x00", "damaged"),
        (b"\xff\xd8\xff\xc0" + struct.pack(">HBHH", 17, 8, 9, 9000), "9,000 by 9 pixels"),
        (b" " * (BYTES_MAX + 1), "larger than 2 MB"),
    ],
    ids=lambda value: value if isinstance(value, str) else "",
)
def test_a_bad_logo_is_rejected(data, error):
    with pytest.raises(InputError, match=error):
        convert_logo(data)


def test_a_png_is_accepted_unless_it_is_cut_off():
    png = convert_logo(svg())
    assert convert_logo(png).startswith(b"\x89PNG")
    with pytest.raises(InputError, match="damaged"):
        convert_logo(png[: len(png) // 2])
