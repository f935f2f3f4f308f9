"""The fingerprint of where a source reads, by which the store notices a change of the source."""

import json
from hashlib import sha256

from gridpact.apps.client.addresses import format_address, hide_passwords
from gridpact.apps.meter.broker import Broker
from gridpact.apps.meter.sources import Source
from gridpact.apps.meter.sources.mqtt import Mqtt


def compute_fingerprint(source: Source, broker: Broker) -> str:
    """Return a hash of a source's file, port, URL or topics, without any password.

    Stores keep this value, so a change of its format would look like a change of every source.
    """
    if isinstance(source, Mqtt):
        topics = [source.topic] if isinstance(source.topic, str) else source.topic
        parts = [str(broker), *sorted(topics)]
    else:
        parts = [str(getattr(source, key, "")) for key in ("path", "port")]
        parts += _split_url(str(getattr(source, "url", "")))
    return sha256(json.dumps(parts).encode()).hexdigest()


def _split_url(url: str) -> list[str]:
    """Return the address and the parameters that are no login; `id=1` selects a Shelly's clamp."""
    parameters = [
        parameter
        for parameter in url.partition("?")[2].split("&")
        if parameter.partition("=")[0] not in {"", "user"}
        and hide_passwords(parameter, f"?{parameter}") == parameter
    ]
    return [format_address(url), *sorted(parameters)]
