"""The layers of the package `ledger`, which `docs/architecture.md` explains."""

import pytest
from tests.test_architecture import list_internal_imports, read_sources

LAYERS = (
    # the foundation, which every market uses
    "kernel",
    "settlement",
    "rules",
    "orderbook",
    # a real community's records
    "days",
    "policy",
    # features
    "grid",
    "supply",
    "limits",
    "goods",
    "certificates",
    "allowances",
    "anchoring",
    # procedures that span several features
    "governance",
    "accounts",
    "billing",
    "archive",
    "succession",
    # the state machine
    "execution",
    "app",
)
"""The folders of `ledger`, lowest first. Each imports only those before it."""
PREFIX = "gridpact.ledger."


def get_folder(module):
    return module.removeprefix(PREFIX).partition(".")[0]


def find_upward_imports(module, source):
    higher = LAYERS[LAYERS.index(get_folder(module)) + 1 :]
    return [
        f"{module}:{line} imports {target}"
        for line, target in list_internal_imports(source, read_sources())
        if target.startswith(PREFIX) and get_folder(target) in higher
    ]


def test_the_folders_of_ledger_form_layers():
    sources = {name: source for name, source in read_sources().items() if name.startswith(PREFIX)}
    assert {get_folder(module) for module in sources} == set(LAYERS)
    assert [text for item in sources.items() for text in find_upward_imports(*item)] == []


@pytest.mark.parametrize(
    "source",
    [
        "import gridpact.ledger.billing.invoices",
        "from gridpact.ledger import billing",
        "def f():\n    from gridpact.ledger.billing import invoices",
        "if TYPE_CHECKING:\n    from gridpact.ledger.billing.invoices import issue_documents",
    ],
)
def test_an_import_from_a_higher_layer_is_found(source):
    assert len(find_upward_imports("gridpact.ledger.days.records", source)) == 1
    assert find_upward_imports("gridpact.ledger.app.executor", source) == []
