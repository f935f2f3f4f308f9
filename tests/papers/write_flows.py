"""Write the solved power flows in `flows/`: `python -m tests.papers.write_flows`.

This needs pandapower, which publishes the cases. Two generators are added to case33bw so that some
flows reverse.
"""

import json
from pathlib import Path

import pandapower
from pandapower import networks
from tests.oracle.test_tracing_oracle import solve, solved_file

FOLDER = Path(__file__).parent / "flows"


def write() -> None:
    feeder = networks.case33bw()
    pandapower.create_sgen(feeder, 17, 1.5)
    pandapower.create_sgen(feeder, 32, 1.0)
    for name, net in (("case33bw", feeder), ("case118", networks.case118())):
        solve(net)
        path = solved_file(net, FOLDER / f"{name}.json")
        content = json.loads(path.read_text(encoding="utf-8"))
        lines = [f'"{key}": {_lines(value)}' for key, value in content.items()]
        path.write_text("{\n" + ",\n".join(lines) + "\n}\n", encoding="utf-8")


def _lines(value: object) -> str:
    if isinstance(value, list):
        return "[\n" + ",\n".join(json.dumps(row) for row in value) + "\n]"
    return json.dumps(value)


if __name__ == "__main__":
    write()
