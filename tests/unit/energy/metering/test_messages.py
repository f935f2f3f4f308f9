"""Grid operators' messages: values, versions, and the files that are rejected."""

import gzip
import io
import zipfile
import zlib
from datetime import UTC, date, datetime

import pytest
from tests.support.operator_messages import (
    STEP,
    WRITERS,
    consumption_record,
    invent_day,
    mscons,
    sdat_e66,
)

from gridpact.core.errors import InputError
from gridpact.energy.metering.messages import files, xml_tree
from gridpact.energy.metering.reader import read_meter_files
from gridpact.energy.metering.types import Flag, ReadOptions

VALUES, CREATED = invent_day("P1", date(2026, 10, 25)), datetime(2026, 10, 26, tzinfo=UTC)


def read(folder, *contents):
    paths = [folder / f"{index}.dat" for index in range(len(contents))]
    for path, data in zip(paths, contents, strict=True):
        path.write_bytes(data)
    return read_meter_files(paths, ReadOptions("Europe/Vienna")).series


@pytest.mark.parametrize("write", WRITERS)
def test_the_newest_version_of_a_day_of_25_hours_is_read_from_an_archive(tmp_path, write):
    with zipfile.ZipFile(tmp_path / "a.zip", "w", zipfile.ZIP_DEFLATED) as archive:
        archive.writestr("new", write("P1", VALUES, CREATED, feeds_in=True))
    old = gzip.compress(write("P1", dict.fromkeys(VALUES, 1), CREATED - STEP, feeds_in=True))
    (series,) = read(tmp_path, (tmp_path / "a.zip").read_bytes(), old)
    assert (series.meter, series.role, len(series.flags)) == ("P1", "export", 100)
    assert series.energy_wh.tolist() == list(VALUES.values())


def test_an_allocation_without_its_total_leaves_the_total_missing(tmp_path):
    series = read(tmp_path, sdat_e66("P1", VALUES, CREATED, product="2404050010123"))
    flags = {item.role: set(item.flags.tolist()) for item in series}
    assert flags == {"allocated": {Flag.MEASURED}, "import": {Flag.MISSING}}


def test_different_values_of_the_same_age_are_rejected(tmp_path):
    other = dict.fromkeys(VALUES, 1)
    with pytest.raises(InputError):
        read(tmp_path, mscons("P1", VALUES, CREATED), mscons("P1", other, CREATED))


def test_the_envelope_decides_between_messages_of_the_same_date(tmp_path):
    later = mscons("P1", VALUES, CREATED).replace(b"260101:0000", b"260101:0001")
    earlier = mscons("P1", dict.fromkeys(VALUES, 1), CREATED)
    # An older message stays older, however late it is sent.
    oldest = mscons("P1", dict.fromkeys(VALUES, 2), CREATED - STEP).replace(b"+2601", b"+2701")
    for order in ((later, earlier, oldest), (oldest, earlier, later)):
        assert read(tmp_path, *order)[0].energy_wh.tolist() == list(VALUES.values())


def test_a_swiss_load_profile_with_the_old_use_case_is_billed(tmp_path):
    message = mscons("P1", VALUES, CREATED).replace(b"UNS+D", b"RFF+Z13:13008'UNS+D")
    assert read(tmp_path, message)[0].energy_wh.sum() == sum(VALUES.values())


@pytest.mark.parametrize(
    ("write", "old", "new"),
    [
        (consumption_record, b"PROD", b"SIMU"),
        (consumption_record, b"P.01", b"X.99"),
        (consumption_record, b"KWH", b"MWH"),
        (consumption_record, b"<BQ>", b"<BQ>-"),
        (sdat_e66, b"<Status>9", b"<Status>1"),
        (sdat_e66, b"8716867000030", b"8716867000031"),
        (sdat_e66, b"<Sequence>2<", b"<Sequence>1<"),
        (mscons, b"++TL", b"++TL++++1"),
        (mscons, b"BGM+7+1+9", b"BGM+7+1+1"),
        (mscons, b"1.29.0", b"1.8.0"),
        (mscons, b"UNZ+1+R'", b""),
    ],
)
def test_a_message_that_must_not_be_billed_is_rejected(tmp_path, write, old, new):
    with pytest.raises(InputError):
        read(tmp_path, write("P1", VALUES, CREATED).replace(old, new))


def compress_zip(*contents):
    with zipfile.ZipFile(buffer := io.BytesIO(), "w", zipfile.ZIP_DEFLATED) as archive:
        for index, data in enumerate(contents):
            archive.writestr(f"{index}.xml", data)
    return buffer.getvalue()


def list_limits(folder, data):
    """Return the values that the rejection of a file names."""
    with pytest.raises(InputError) as error:
        read(folder, data)
    return set(error.value.problems[0].message_source.parameters)


@pytest.mark.parametrize("pack", [bytes, gzip.compress, compress_zip])
def test_reading_stops_at_a_limit_and_never_reaches_the_damage_behind_it(
    tmp_path, monkeypatch, pack
):
    message = consumption_record("P1", VALUES, CREATED)
    monkeypatch.setattr(files, "MESSAGE_BYTES_MAX", 2 * len(message))
    monkeypatch.setattr(xml_tree, "ELEMENTS_MAX", 1000)
    large = message + b" " * 10**6
    checksum = zlib.crc32(large).to_bytes(4, "little")
    assert "size" in list_limits(tmp_path, pack(large).replace(checksum, bytes(4)))
    for elements in (b"<a>" * xml_tree.DEPTH_MAX, b"<a/>" * 1000):
        nested = message.replace(b"<Energy>", elements + b"<<")
        assert "depth" in list_limits(tmp_path, pack(nested))


@pytest.mark.parametrize(("limit", "value"), [("FILES", 2), ("BYTES", 30_000)])
def test_an_archive_is_limited_before_any_of_its_messages_is_read(
    tmp_path, monkeypatch, limit, value
):
    monkeypatch.setattr(files, f"ARCHIVE_{limit}_MAX", value)
    message = consumption_record("P1", VALUES, CREATED)
    assert read(tmp_path, compress_zip(message, message))
    assert "total" in list_limits(tmp_path, compress_zip(message[:-9], message, message))


@pytest.mark.parametrize("pack", [bytes, gzip.compress, compress_zip])
def test_entities_are_never_expanded(tmp_path, pack):
    """The message would be valid if its entity were expanded."""
    message = b'<!DOCTYPE a [<!ENTITY e "P1">]>' + consumption_record("&e;", VALUES, CREATED)
    assert list_limits(tmp_path, pack(message)) == set()


@pytest.mark.parametrize("pack", [bytes, gzip.compress])
@pytest.mark.parametrize(
    ("root", "name"),
    [("MasterData", "MasterData"), ("CMRevoke", "inbox"), ("AggregatedMeteredData_13", "E31")],
)
def test_a_message_without_readings_is_named(tmp_path, pack, root, name):
    text = f'<?xml version="1.0"?>\n<a:{root} b="c">\n<a:MarketParticipantDirectory/></a:{root}>'
    with pytest.raises(InputError, match=name):
        read(tmp_path, pack(text.encode()))


def test_values_from_luxembourg_need_a_unit(tmp_path):
    message = mscons("LU1", {CREATED: 250}, CREATED)
    with pytest.raises(InputError):
        read(tmp_path, message)
    (series,) = read(tmp_path, message.replace(b":0.250", b":0.250:KWH"))
    assert series.energy_wh.sum() == 250
