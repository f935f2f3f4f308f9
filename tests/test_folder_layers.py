"""The layers inside the packages `ledger` and `node`, which their docstrings list."""

import pytest
from tests.test_architecture import list_internal_imports, read_sources

LEDGER_LAYERS = (
    # the foundation, which every market uses
    "kernel",
    "settlement",
    "rules",
    "orderbook",
    # a real community's records
    "days",
    "policy",
    # the papers' subjects
    "carbon",
    "scores",
    # features
    "grid",
    "supply",
    "limits",
    "goods",
    "certificates",
    "allowances",
    "anchoring",
    # procedures that span several features
    "oversight",
    "governance",
    "accounts",
    "billing",
    "archive",
    "succession",
    # the state machine
    "execution",
    "app",
    "__init__",
)
NODE_LAYERS = (
    "runtime",
    "protobuf",
    "storage",
    "transactions",
    "engine",
    "verification",
    "privacy",
    "rpc",
    "signer",
    "p2p",
    "membership",
    "client",
    "duty_key",
    "guard",
    "office_copy",
    "health",
    "validator",
    "replica",
    "cometbft",
    "candidacy",
    "relocation",
    "devnet",
    "launcher",
    "__main__",
    "__init__",
)
LAYERS = {"ledger": LEDGER_LAYERS, "node": NODE_LAYERS}
"""Each package's folders and modules, lowest first. Each imports only those before it."""


def locate(module: str) -> tuple[str, str]:
    """Return a module's package, and the folder or module directly inside that package."""
    _, package, part, *_ = *module.split("."), "__init__", "__init__"
    return package, part


def find_upward_imports(module: str, source: str) -> list[str]:
    package, part = locate(module)
    layers = LAYERS[package]
    higher = {(package, layer) for layer in layers[layers.index(part) + 1 :]}
    return [
        f"{module}:{line} imports {target}"
        for line, target in list_internal_imports(source, read_sources())
        if locate(target) in higher
    ]


@pytest.mark.parametrize("package", LAYERS)
def test_the_folders_of_a_package_form_layers(package):
    sources = {name: text for name, text in read_sources().items() if locate(name)[0] == package}
    assert {locate(module)[1] for module in sources} == set(LAYERS[package])
    assert [text for item in sources.items() for text in find_upward_imports(*item)] == []


@pytest.mark.parametrize(
    ("lower", "higher", "source"),
    [
        ("ledger.days.records", "ledger.app", "import gridpact.ledger.billing.invoices"),
        ("ledger.days.records", "ledger.app", "from gridpact.ledger import billing"),
        ("node.signer.folder", "node.health", "def f():\n    from gridpact.node import guard"),
        ("node.guard", "node.launcher", "if TYPE_CHECKING:\n    import gridpact.node.replica.host"),
        ("node.engine.batch", "node", "from gridpact.node import Wallet"),
    ],
)
def test_an_import_from_a_higher_layer_is_found(lower, higher, source):
    assert len(find_upward_imports(f"gridpact.{lower}", source)) == 1
    assert find_upward_imports(f"gridpact.{higher}", source) == []
