"""Members' devices in a trading community on a stepped clock."""

import tomllib

from tests.support.trading_community import run

from gridpact.community.office import LEDGER, MARKET
from gridpact.core.model import Quality
from gridpact.ledger.rules.transactions import BatchPayload, Kind, ReportBatch, SlotReading
from gridpact.node.client.submission import send
from gridpact.node.client.submitter import Author, TransactionRequest
from gridpact.node.signer.keyfile import SigningKey


def connect_device(folder, member):
    """Give a member a device, and return its signer."""
    path = folder.parent / f"{member}.toml"
    run("community", "meter", folder, member, "--server", "http://127.0.0.1:1", "-o", path)
    settings = tomllib.loads(path.read_text())
    return Author(settings["device"], SigningKey(bytes.fromhex(settings["key"])).sign)


def send_imports(folder, device, first_s, imports_wh, quality=Quality.MEASURED, version=1):
    """Send a device's readings of consecutive slots, and return the verdict."""
    body = ReportBatch(MARKET, first_s, device.party.partition("-")[0], device.party)
    payload = BatchPayload(version, [SlotReading(quality, wh, 0) for wh in imports_wh])
    request = TransactionRequest(device, Kind.READING_BATCH, body, payload)
    return send(folder / LEDGER, [request])[0]
