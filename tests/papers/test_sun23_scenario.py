"""The job on the page of [SUN23], on embedded chains.

`tests/services/test_outsourcing_engines.py` runs it on validators.
"""

import re
import shlex
from pathlib import Path

from tests.unit.apps.cli.small_run import call

from gridpact.papers.sun23.tracing.study import CASE

ROOT = Path(__file__).resolve().parents[2]


def test_the_example_is_the_case_of_the_study() -> None:
    """The study needs its file inside the package, and a link would not work on Windows."""
    assert (ROOT / "examples/papers/four_nodes.json").read_bytes() == CASE.read_bytes()


def test_the_wrong_provider_pays(tmp_path: Path) -> None:
    page = (ROOT / "docs/papers/sun23.md").read_text("utf-8")
    (line,) = re.findall(r"## Run the paper's market\n```\ngridpact (.+)\n```", page)
    words = shlex.split(re.sub(r"engine \S+", "engine embedded", line))
    done = call(*words, "--out", tmp_path / "traced", "--json", cwd=ROOT)
    assert done.code == 0, done.err
    report = done.json
    assert report["payments"] == [
        {"payer": "grid", "payee": "cloud-1", "amount_nano": 2 * 10**9},
        {"payer": "cloud-2", "payee": "cloud-3", "amount_nano": 10**9},
    ]
    blacklisted = [account["account"] for account in report["accounts"] if account["blacklisted"]]
    assert blacklisted == ["cloud-2"]
    assert round(report["load_t_per_h"] + report["loss_t_per_h"]) == 164
    assert len(report["chains"]) == 2
