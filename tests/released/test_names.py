"""Every documented Python name of the last release still resolves and accepts its calls.

`names.json` maps each name to its parameters, as (name, positional, required), and to the
documented members of a class.
"""

import inspect
import json
import pkgutil
from annotationlib import Format, get_annotations
from enum import EnumType

import pytest
from tests.released.archives import HERE
from tests.released.names import read_names
from tools.reference.actions import ACTIONS


def find_call_problems(target, released_parameters):
    """List the changes of a signature that would break a call written for the release."""
    signature = inspect.signature(target)
    names = [name for name, _, _ in released_parameters]
    positional = [name for name, is_positional, _ in released_parameters if is_positional]
    required = [name for name, _, is_required in released_parameters if is_required]
    current = signature.parameters
    problems = [f"lost the parameter {name}" for name in names if name not in current]
    variadic = (inspect.Parameter.VAR_POSITIONAL, inspect.Parameter.VAR_KEYWORD)
    named = [parameter for parameter in current.values() if parameter.kind not in variadic]
    problems += [
        f"now requires {parameter.name}"
        for parameter in named
        if parameter.default is parameter.empty and parameter.name not in required
    ]
    order = [parameter.name for parameter in named if parameter.kind != parameter.KEYWORD_ONLY]
    if order[: len(positional)] != positional:
        problems.append(f"takes {order} by position instead of {positional}")
    return problems


def has_member(cls, name):
    """Look for a class attribute, a field or an attribute that a method assigns."""
    bases = [base for base in cls.__mro__ if base.__module__.startswith("gridpact")]
    return (
        hasattr(cls, name)
        or any(name in get_annotations(base, format=Format.STRING) for base in cls.__mro__)
        or any(f"self.{name} =" in inspect.getsource(base) for base in bases)
    )


def find_problems(name, record):
    try:
        target = pkgutil.resolve_name(name)
    except ImportError, AttributeError:
        return ["does not resolve"]
    members = record.get("members", ())
    problems = [f"lost the member {member}" for member in members if not has_member(target, member)]
    # The signature of an enumeration is Python's own, and differs between its versions.
    if record.get("parameters") is not None and not isinstance(target, EnumType):
        problems += find_call_problems(target, record["parameters"])
    return problems


def test_the_recorder_finds_every_documented_action():
    prefix = "gridpact.community.actions"
    documented = {
        f"{prefix}.{module}.{name}" for module, names in ACTIONS.items() for name in names.split()
    }
    assert documented <= read_names().keys()


def test_released_names_accept_the_released_calls():
    records = json.loads((HERE / "names.json").read_bytes())
    problems = {name: find_problems(name, record) for name, record in records.items()}
    assert {name: texts for name, texts in problems.items() if texts} == {}


@pytest.mark.parametrize(
    ("name", "record", "problem"),
    [
        ("gridpact.no_such_module.name", {}, "does not resolve"),
        ("gridpact.no_such_name", {}, "does not resolve"),
        ("gridpact.Result", {"members": ["colour"]}, "lost the member colour"),
        ("random.Random.randint", {"parameters": [["x", False, False]]}, "lost the parameter x"),
        ("random.Random.randint", {"parameters": [["b", False, False]]}, "now requires b"),
        ("random.Random.randint", {"parameters": [["b", True, True]]}, "instead of ['b']"),
    ],
)
def test_the_checker_detects_each_kind_of_break(name, record, problem):
    assert any(problem in text for text in find_problems(name, record))


@pytest.mark.parametrize(
    ("name", "members"),
    [
        ("protocol:Promises", "passed place breaks lacks joined owed said weighs confirmed"),
        ("protocol:View", "leadership hurried"),
        ("frames", "build_signed_bytes"),
        ("frames:Framing", "seal signature vouches"),
        ("quorum", "majority byzantine_quorum"),
        ("votes", "signers"),
    ],
)
def test_protocol_plugins_keep_the_names_of_their_guide(name, members):
    """The records lack these names, because the guide gives them without an import path."""
    target = pkgutil.resolve_name(f"gridpact.consensus.{name}")
    assert [member for member in members.split() if not hasattr(target, member)] == []
