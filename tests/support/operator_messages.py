"""Writers of grid operators' messages in the three standards, and of a disorderly delivery."""

import gzip
from datetime import UTC, datetime, time, timedelta
from random import Random
from zoneinfo import ZoneInfo

ZONE, STEP = ZoneInfo("Europe/Vienna"), timedelta(minutes=15)


def list_starts(day):
    """Return the starts of a local day's intervals, in UTC."""
    first, end = (
        datetime.combine(day + timedelta(n), time(), ZONE).astimezone(UTC) for n in (0, 1)
    )
    return [first + STEP * n for n in range((end - first) // STEP)]


def consumption_record(point, values, created, *, feeds_in=False, shared=None, community=""):
    """Return an Austrian message. `values` and the allocation `shared` map starts to Wh."""
    series = {f"1-1:{1 + feeds_in}.9.0 {'G.01T' if shared or community else 'P.01'}": values}
    if shared and feeds_in:
        series["1-1:2.9.0 P.01T"] = {start: values[start] - wh for start, wh in shared.items()}
    elif shared:
        series["1-1:2.9.0 G.03"] = shared
    body = "".join(
        f'<EnergyData MeterCode="{code}" UOM="KWH">'
        + "".join(
            f"<EP><DTF>{start.astimezone(ZONE).isoformat()}</DTF>"
            f"<DTT>{(start + STEP).astimezone(ZONE).isoformat()}</DTT>"
            f"<MM>L1</MM><BQ>{wh / 1000:.6f}</BQ></EP>"
            for start, wh in items.items()
        )
        + "</EnergyData>"
        for code, items in series.items()
    )
    return (
        '<ConsumptionRecord><MarketParticipantDirectory DocumentMode="PROD"><RoutingHeader>'
        f"<DocumentCreationDateTime>{created.isoformat()}</DocumentCreationDateTime>"
        "</RoutingHeader></MarketParticipantDirectory><ProcessDirectory>"
        f"<MeteringPoint>{point}</MeteringPoint><ECID>{community}</ECID>"
        f"<Energy>{body}</Energy></ProcessDirectory></ConsumptionRecord>"
    ).encode()


def sdat_e66(point, values, created, *, feeds_in=False, product="8716867000030"):
    """Return a Swiss document with one product."""
    side = "ProductionMeteringPoint" if feeds_in else "ConsumptionMeteringPoint"
    first = min(values)
    body = "".join(
        f"<Observation><Position><Sequence>{(start - first) // STEP + 1}</Sequence></Position>"
        f"<Volume>{wh / 1000:.3f}</Volume></Observation>"
        for start, wh in values.items()
    )
    return (
        '<ValidatedMeteredData_16 xmlns="http://www.strom.ch">'
        "<ValidatedMeteredData_HeaderInformation><InstanceDocument>"
        f"<Creation>{created.isoformat()}</Creation><Status>9</Status></InstanceDocument>"
        "</ValidatedMeteredData_HeaderInformation><MeteringData><Interval>"
        f"<StartDateTime>{first.isoformat()}</StartDateTime>"
        f"<EndDateTime>{(max(values) + STEP).isoformat()}</EndDateTime></Interval>"
        f"<Resolution><Resolution>{STEP.seconds // 60}</Resolution><Unit>MIN</Unit></Resolution>"
        f"<{side}><VSENationalID>{point}</VSENationalID></{side}>"
        f"<Product><ID><ebIXCode>{product}</ebIXCode></ID><MeasureUnit>KWH</MeasureUnit></Product>"
        f"{body}</MeteringData></ValidatedMeteredData_16>"
    ).encode()


def mscons(point, values, created, *, feeds_in=False):
    """Return a German interchange with one load profile."""

    def dtm(qualifier, moment):
        return f"DTM+{qualifier}:{moment:%Y%m%d%H%M}?+00:303"

    segments = ["UNH+1+MSCONS:D:04B:UN:2.4c", "BGM+7+1+9", dtm(137, created), "UNS+D", "NAD+DP"]
    segments += [f"LOC+172+{point}", "LIN+1", f"PIA+5+1-1?:{1 + feeds_in}.29.0:SRW"]
    for start, wh in values.items():
        segments += [f"QTY+220:{wh / 1000:.3f}", dtm(163, start), dtm(164, start + STEP)]
    header = "UNA:+.? 'UNB+UNOC:3+1:500+2:500+260101:0000+R++TL"
    return "'".join([header, *segments, f"UNT+{len(segments) + 1}+1", "UNZ+1+R", ""]).encode()


def sdat_e31(values, created, flow, product):
    """Return one of the six Swiss sums of the community `LEG`."""
    data = sdat_e66("", values, created, product=product).replace(b"Validated", b"Aggregated")
    point = b"<ConsumptionMeteringPoint><VSENationalID></VSENationalID></ConsumptionMeteringPoint>"
    flow = f"<FlowCharacteristic>{flow}</FlowCharacteristic>"
    criteria = f"<AggregationCriteria>{flow}</AggregationCriteria>"
    return add_community(data.replace(point, criteria.encode()))


def add_community(data, name="LEG"):
    """Give a Swiss document a community's id and business reason."""
    reason = (
        b"<BusinessScopeProcess><BusinessReasonType>C40</BusinessReasonType></BusinessScopeProcess>"
    )
    community = f"<Community><CommunityID>{name}</CommunityID></Community>".encode()
    data = data.replace(b"</InstanceDocument>", b"</InstanceDocument>" + reason)
    return data.replace(b"</Product>", b"</Product>" + community)


def mscons_message(use_case, point, created, *body, document="D1", function=9):
    """Return a German interchange with one message of any use case."""
    head, _, _ = mscons(point, {}, created).partition(b"LIN+1")
    head = head.replace(b"BGM+7+1+9", f"BGM+7+{document}+{function}".encode())
    head = head.replace(b"UNS+D", f"RFF+Z13:{use_case}'UNS+D".encode())
    return head + "'".join([*body, "UNT+1+1", "UNZ+1+R", ""]).encode()


def mscons_quantity(obis, wh, *times):
    """Return the segments of a register reading at one time, or of a total between two."""
    qualifiers = (163, 164) if times[1:] else (7,)
    dates = (f"DTM+{q}:{t:%Y%m%d%H%M}?+00:303" for q, t in zip(qualifiers, times, strict=True))
    return "'".join(["LIN+1", f"PIA+5+1-1?:{obis}:SRW", f"QTY+220:{wh / 1000:.3f}", *dates])


WRITERS = (consumption_record, sdat_e66, mscons)


def invent_day(point, day, *, feeds_in=False):
    """Return plausible Wh by start. On every tenth day, snow covers the plants."""
    rng = Random(f"{point} {day}")
    return {
        start: rng.randrange(300, 600) * (9 <= start.hour < 14 and day.day % 10 > 0)
        if feeds_in
        else rng.randrange(50, 150)
        for start in list_starts(day)
    }


def write_clean_table(path, points, days):
    """Write the true readings as one CSV file. `points` tells whether each point feeds in."""
    names = [f"{point} {'export' if feeds else 'import'} (Wh)" for point, feeds in points.items()]
    lines = [",".join(["start", *names])]
    for day in days:
        columns = [invent_day(point, day, feeds_in=feeds) for point, feeds in points.items()]
        lines += [
            ",".join([start.isoformat(), *(str(column[start]) for column in columns)])
            for start in list_starts(day)
        ]
    path.write_text("\n".join(lines))
    return path


def list_deliveries(points, days, seed=1, writers=WRITERS):
    """Return the same readings as shuffled pairs of file name and content.

    Some days come in two pieces, some have an outdated version, and some are sent twice.
    """
    rng, contents = Random(seed), []
    for index, (point, feeds_in) in enumerate(points.items()):
        write = writers[index % len(writers)]
        for day in days:
            values = invent_day(point, day, feeds_in=feeds_in)
            items, created, chance = list(values.items()), max(values) + 20 * STEP, rng.random()
            pieces = [dict(items[:10]), dict(items[10:])] if chance < 0.2 else [values]
            contents += [write(point, piece, created, feeds_in=feeds_in) for piece in pieces]
            if 0.1 < chance < 0.4:
                outdated = {start: wh * 5 // 4 for start, wh in items}
                contents.append(write(point, outdated, created - STEP, feeds_in=feeds_in))
            elif chance > 0.8:
                contents.append(contents[-1])
    rng.shuffle(contents)
    return [
        (f"{n}.dat", data) if n % 5 else (f"{n}.gz", gzip.compress(data, mtime=0))
        for n, data in enumerate(contents)
    ]
