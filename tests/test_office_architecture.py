"""The layers of the package `community`, and the rule that `apps` write through its actions."""

import ast
import re
from collections import defaultdict
from graphlib import CycleError, TopologicalSorter
from importlib.resources import files

import pytest
from tests.test_architecture import SRC, list_internal_imports, read_sources

LAYERS = (
    # formats, which know nothing about a folder
    "typesetting json_lists csv_files findings demo_guard folder_lock",
    "invoicing",
    "banking member_types question_types value_checks",
    "tariffs",
    "settings",
    # records
    "ledger",
    "database",
    "office",
    "clock creation ledger_days backups",
    # rules
    "members",
    "readings",
    "mail",
    "billing trading",
    "payments contracts governance eda witness",
    "facts",
    "modes",
    "views",
    "actions",
)
"""The folders and modules of `community`, lowest first. Each imports only from earlier lines."""
RANKS = {name: rank for rank, line in enumerate(LAYERS) for name in line.split()}
WRITE = re.compile(r"\bwrite_database\b|\.write\(")
"""A write to the database, or to the ledger or a side table through its object."""
WRITERS_OUTSIDE_ACTIONS = {
    "store_application",  # An applicant has no account, and so cannot send a request.
    "create_candidate",  # It writes a validator's keys, and no records.
}
GROUPED = (
    "community",
    "community.actions",
    "community.views",
    "apps.cli.office",
    "apps.web",
    "apps.web.office",
)
LOOSE_MODULES_MAX = 20
MODE_QUESTIONS_MAX = 25
MODE_QUESTION = re.compile(r"\b(is_trading|has_contracts)\b")
KEY_SPLIT = re.compile(r"""key\w*\.r?(split|partition)\("/"|\.split\("/"\)\[""")
FACT_INSPECTION = re.compile(
    r"""\bfact(\.(starts|ends|remove|r?partition|r?split)|\[| ([!=]=|(not )?in) [("{A-Z])"""
    r"""|["'](tariff|member|group|vat):["']"""
    r"|facts\.(?!base|descriptions|differences|kinds|replacements|timeline)\w+ import"
)
"""Taking a fact's name apart, comparing it with a constant, or importing a single kind."""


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
        ("members.table", "readings.gaps"),
        ("views.billing", "actions.members"),
        ("billing.mail", "trading.terms"),
    ],
)
def test_an_import_from_a_higher_or_equal_layer_is_found(module, target):
    assert find_upward_imports(
        f"gridpact.community.{module}", f"import gridpact.community.{target}"
    )


def sort_parts(package, sources):
    """Return a package's folders and modules, lowest first, or raise CycleError."""
    prefix = f"gridpact.{package}."
    graph = defaultdict(set)
    for module, source in sources.items():
        for _, target in list_internal_imports(source, sources):
            own, other = (name.removeprefix(prefix).partition(".")[0] for name in (module, target))
            if target.startswith(prefix) and own != other:
                graph[own].add(other)
    return list(TopologicalSorter(graph).static_order())


@pytest.mark.parametrize("package", GROUPED)
def test_a_package_is_grouped_into_folders_whose_imports_point_one_way(package):
    loose = list(SRC.joinpath("gridpact", *package.split(".")).glob("*.py"))
    assert 0 < len(loose) <= LOOSE_MODULES_MAX
    assert sort_parts(package, select_sources(package))


def test_a_circle_of_folders_through_a_loose_module_is_found():
    sources = {"gridpact.p.a.high": "import gridpact.p.b", "gridpact.p.b": ""}
    assert sort_parts("p", sources) == ["b", "a"]
    with pytest.raises(CycleError):
        sort_parts("p", sources | {"gridpact.p.b": "import gridpact.p.a.low"})


def test_apps_import_writing_functions_only_from_actions():
    """This sees the functions that write themselves, and not those that call one."""
    writers = {
        (module, node.name)
        for module, source in select_sources("community").items()
        if module.split(".")[2] != "actions" and WRITE.search(source)
        for node in ast.parse(source).body
        if isinstance(node, ast.FunctionDef) and WRITE.search(ast.unparse(node))
    }
    imported = {
        (node.module, alias.name)
        for source in select_sources("apps").values()
        if "gridpact.community" in source
        for node in ast.walk(ast.parse(source))
        if isinstance(node, ast.ImportFrom)
        for alias in node.names
    }
    assert {name for _, name in writers & imported} == WRITERS_OUTSIDE_ACTIONS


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


def test_only_the_facts_inspect_the_name_of_a_fact():
    sources = select_sources("community", "apps")
    sources = {name: source for name, source in sources.items() if ".facts." not in name}
    templates = files("gridpact.apps.web").rglob("*.html")
    sources |= {str(path): path.read_text("utf-8") for path in templates}
    assert find_lines(FACT_INSPECTION, sources) == [], "add a method to `FactKind` instead"


@pytest.mark.parametrize(
    "line",
    [
        "item.fact.startswith(prefix)",
        "entry.fact == PRICES",
        'plan.select("member:")',
        "from gridpact.community.facts.fees import FEES",
    ],
)
def test_an_inspection_of_a_fact_is_found(line):
    assert FACT_INSPECTION.search(line)
