"""A meter reader passes a schedule to a real broker, and a state of charge to its own agent."""

import json

from paho.mqtt.client import Client
from paho.mqtt.enums import CallbackAPIVersion
from tests.services.test_meter import broker  # noqa: F401 - a fixture
from tests.services.test_trading_meter import start
from tests.support.home_battery import (
    POWER_KW,
    advance,
    expect_percent,
    found_microgrid,
    read_bid_percents,
    set_up_meter,
)
from tests.support.node_runs import wait_until

from gridpact.community.members.battery_reports import read_battery_report
from gridpact.node.runtime.ports import free_ports

CHARGE = "gridpact/meter/state_of_charge"


def test_the_schedule_goes_out_and_the_state_of_charge_changes_the_next_bid(tmp_path, broker):  # noqa: F811
    folder, (port,) = found_microgrid(tmp_path), free_ports("127.0.0.1", 1)
    advance(folder, "10:20")
    settings = set_up_meter(folder, "m1", port, broker, has_own_key=True)
    log, serve = tmp_path / "meter.log", (tmp_path / "serve.log", "serve", folder, "--port", port)
    received = {}
    client = Client(CallbackAPIVersion.VERSION2)
    client.on_message = lambda _, __, message: received.update({message.topic: message.payload})
    client.connect("127.0.0.1", broker)
    client.subscribe([("gridpact/meter", 1), ("gridpact/meter/outlook", 1), ("homeassistant/#", 1)])
    client.loop_start()
    try:
        client.publish(CHARGE, "90", qos=1, retain=True).wait_for_publish()
        with start(log, "meter", "run", settings):
            with start(*serve):
                wait_until(
                    lambda: (
                        json.loads(received.get("gridpact/meter", "{}")).get("battery_kw")
                        == POWER_KW
                    )
                )
                client.publish(CHARGE, "unknown")
                wait_until(lambda: "not a number" in log.read_text())
                assert read_battery_report(folder, "m1") is None
                client.publish(CHARGE, "40")
                wait_until(lambda: read_battery_report(folder, "m1"))
            # The report's slot is over by then, and the agent must still count the rest of it.
            advance(folder, "11:10")
            with start(*serve):
                wait_until(lambda: 12 in read_bid_percents(folder))
    finally:
        client.disconnect()
        client.loop_stop()
    assert read_bid_percents(folder)[12] == expect_percent(40, 40 / 60 + 1)
    assert len(json.loads(received["gridpact/meter/outlook"])["prices"]) == 24
    keys = {topic.split("/")[3] for topic in received if topic.startswith("homeassistant/")}
    assert keys >= {"battery_kw", "local_price", "export_price"}
    assert "export_limit_kw" not in keys
