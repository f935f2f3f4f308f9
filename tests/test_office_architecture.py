"""The layers of the package `community`, and the narrow interface that `apps` has to it."""

import re

import pytest
from tests.test_architecture import list_internal_imports, read_sources

LAYERS = (
    # formats, which know nothing about a folder
    "typesetting json_lists csv_files findings demo_guard folder_lock billing_calendar",
    "invoicing",
    "banking bill_items member_types",
    "tariffs settings_errors settings_template",
    "settings",
    # records
    "ledger_state",
    "ledger_cache database",
    "office",
    "clock creation ledger_days restore mail_server",
    # rules
    "membership",
    "agents mail_password readings",
    "periods trading mailbox",
    "payments contracts governance eda",
    "modes",
    "views",
    "actions",
)
"""The folders and modules of `community`, lowest first. Each imports only from earlier lines."""
RANKS = {name: rank for rank, line in enumerate(LAYERS) for name in line.split()}
OTHER_IMPORTS_MAX = 25
"""The number of modules that `apps` may import besides actions and views, mostly plain types."""
MODE_QUESTIONS_MAX = 25
MODE_QUESTION = re.compile(r"\b(is_trading|has_contracts)\b")
KEY_SPLIT = re.compile(r"""key\w*\.r?(split|partition)\("/"|\.split\("/"\)\[""")


def select_sources(*packages):
    prefixes = tuple(f"gridpact.{package}." for package in packages)
    return {name: source for name, source in read_sources().items() if name.startswith(prefixes)}


def list_community_imports(source):
    targets = (target for _, target in list_internal_imports(source, read_sources()))
    return [target for target in targets if target.startswith("gridpact.community.")]


def find_upward_imports(module, source):
    own = module.split(".")[2]
    return [
        f"{module} imports {target}"
        for target in list_community_imports(source)
        if (other := target.split(".")[2]) != own and RANKS[other] >= RANKS[own]
    ]


def find_lines(pattern, sources):
    return [
        f"{module}:{number}"
        for module, source in sources.items()
        for number, line in enumerate(source.splitlines(), 1)
        if pattern.search(line)
    ]


def test_the_folders_of_community_form_layers():
    sources = select_sources("community")
    assert [text for item in sources.items() for text in find_upward_imports(*item)] == []


@pytest.mark.parametrize(
    ("module", "target"),
    [
        ("membership.table", "readings.gaps"),
        ("views.members", "actions.members"),
        ("periods.mail", "trading.terms"),
    ],
)
def test_an_import_from_a_higher_or_equal_layer_is_found(module, target):
    assert find_upward_imports(
        f"gridpact.community.{module}", f"import gridpact.community.{target}"
    )


def test_apps_import_little_besides_actions_and_views():
    others = {
        target
        for source in select_sources("apps").values()
        for target in list_community_imports(source)
        if target.split(".")[2] not in {"actions", "views"}
    }
    assert len(others) <= OTHER_IMPORTS_MAX, sorted(others)


def test_few_lines_ask_for_the_mode():
    lines = find_lines(MODE_QUESTION, select_sources("community", "apps"))
    assert 0 < len(lines) <= MODE_QUESTIONS_MAX, "add a question to `Mode` instead"


def test_the_office_and_the_pages_split_no_ledger_key():
    assert find_lines(KEY_SPLIT, {"example": 'day = key.rpartition("/")[2]'}) == ["example:1"]
    assert (
        find_lines(
            KEY_SPLIT, select_sources("community", "apps.web", "apps.sites", "apps.cli.office")
        )
        == []
    )
