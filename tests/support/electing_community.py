"""A community on five validators, in which the member that backs the office's node defaults."""

from tests.support.community_folder import ADA, BEN, SUN, SUNNY
from tests.support.trading_community import TABLE, day, run

MILL, DARK = SUN[:-1] + "4", SUN[:-1] + "5"
MEMBERS = f"{TABLE}Old Mill;{MILL};Erzeugung;;;5\nDark Roof;{DARK};Erzeugung;;;5\n"
PARTNERS = [f"validator-{number}" for number in range(2, 6)]
BACKED = dict(zip(("m1", "m2", "m3", "m4", "m5"), [*PARTNERS, "operator"], strict=True))


def back_validators(folder):
    for member, validator in BACKED.items():
        run("community", "vote", folder, member, "--back", validator)


def report(folder, number):
    """Import a day on which Dark Roof, whose agent sells a plant's output, feeds in nothing."""
    rows = [f"Zeit;{ADA};{BEN};{SUN};{MILL};{DARK}"]
    for hour in range(24):
        fed_in = "1,000" if hour in SUNNY else "0,000"
        rows.append(f"{day(number):%d.%m.%Y} {hour:02}:00;1,000;1,000;{fed_in};{fed_in};0,000")
    (path := folder.parent / f"{day(number)}.csv").write_text("\n".join(rows), "utf-8")
    run("community", "import", folder, path)
