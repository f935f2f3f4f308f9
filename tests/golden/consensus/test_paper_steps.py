"""Every step of [XIONG23], section 4.1.1, is implemented and executed by the golden scripts.

Docstrings in `raft/` name the steps that each function implements. The scripts in this folder run
under a profiler that records which functions are called.
"""

import ast
import re
import sys
from collections.abc import Iterator
from pathlib import Path
from types import FrameType

import pytest
from tests.support.raft_script import run_script

from gridpact.consensus import raft

SOURCES = sorted(Path(raft.__file__).parent.glob("*.py"))
TRANSITIONS = ("replica.py", "elections.py", "follower.py", "leader.py", "state.py")
"""The modules that implement state transitions."""
STEPS = {
    ("election", 1): "a follower that hears no heartbeat stands, term + 1",
    ("election", 2): "votes for itself, asks all; more than half of the weight elects",
    ("election", 3): "heartbeats; all others become followers",
    ("consensus", 1): "the leader adds the request to its log and sends it to all",
    ("consensus", 2): "followers copy it, then confirm",
    ("consensus", 3): "more than half of the weight: applied, the client answered",
    ("consensus", 4): "the leader replicates until all have the log; ours does not wait for that",
}
Function = tuple[str, str]
"""A pair of (file name, function name)."""
_STEP = re.compile(r"\[XIONG23\], section 4\.1\.1, (election|consensus), step (\d)")
_ORIGIN = re.compile(r"\[(?:XIONG23|ONGARO14)\]|[Oo]urs:|See `Replica")


def functions(sources: list[Path]) -> Iterator[tuple[Function, str]]:
    """Yield every function with its source text."""
    for path in sources:
        source = path.read_text(encoding="utf-8")
        for node in ast.walk(ast.parse(source)):
            if isinstance(node, ast.FunctionDef):
                yield (path.name, node.name), ast.get_source_segment(source, node) or ""


def steps_of(text: str) -> set[tuple[str, int]]:
    return {(part, int(number)) for part, number in _STEP.findall(" ".join(text.split()))}


def called_functions(scripts: list[str]) -> set[Function]:
    """Return the functions of `raft/` that the scripts call."""
    called: set[Function] = set()
    names = {str(path): path.name for path in SOURCES}

    def note(frame: FrameType, event: str, _argument: object) -> None:
        if event == "call" and frame.f_code.co_filename in names:
            called.add((names[frame.f_code.co_filename], frame.f_code.co_name))

    before = sys.getprofile()
    sys.setprofile(note)
    try:
        for script in scripts:
            run_script(script)
    finally:
        sys.setprofile(before)
    return called


def scripts() -> list[str]:
    return [
        path.read_text(encoding="utf-8") for path in sorted(Path(__file__).parent.glob("*.txt"))
    ]


def missing(entered: set[Function]) -> set[tuple[str, int]]:
    """Return the steps of the paper that no called function implements."""
    done = [steps_of(text) for function, text in functions(SOURCES) if function in entered]
    return set(STEPS) - set().union(*done)


def test_every_step_of_the_paper_is_executed_by_the_scripts() -> None:
    assert not missing(called_functions(scripts()))
    assert set().union(*(steps_of(text) for _, text in functions(SOURCES))) == set(STEPS)


def test_the_paper_profile_alone_executes_every_step() -> None:
    script = (Path(__file__).parent / "paper_steps.txt").read_text(encoding="utf-8")
    assert not missing(called_functions([script]))


def test_a_step_that_no_script_executes_is_reported() -> None:
    entered = called_functions(scripts()) - {("leader.py", "on_propose")}
    assert missing(entered) == {("consensus", 1)}


@pytest.mark.parametrize("kind", ["on_", "become_", "decide", "advance"])
def test_every_transition_cites_its_source(kind: str) -> None:
    sources = [path for path in SOURCES if path.name in TRANSITIONS]
    transitions = [
        (function, text)
        for function, text in functions(sources)
        if function[1].removeprefix("_").startswith(kind)
    ]
    assert transitions
    assert [function for function, text in transitions if not _ORIGIN.search(text)] == []
