"""The [carbon] table gives intensities for all traded slots, and its problems are reported."""

import shutil
from pathlib import Path

import pytest
from tests.unit.energy.metering.meter_files import HOUR, Village, instants, stamp, wide

from gridpact.core.errors import InputError
from gridpact.core.model import CarbonPolicy, CarbonRules
from gridpact.simulation.scenario import load_scenario
from gridpact.simulation.scenario.carbon_policy import import_mg_per_kwh
from gridpact.simulation.scenario.implausible_values import list_implausible_values

CASES = Path(__file__).resolve().parents[3] / "grid_cases"
NETWORK = '[network]\nreference = "csv:feeders"\n'
FIRST_S, DAY_S = instants("2020-05-01T23:00", 1, HOUR)[0], 24 * HOUR
"""The traded day is 2 May 2020 at +01:00."""


@pytest.fixture
def folder(tmp_path: Path) -> Path:
    """A meter file and a grid."""
    times = [stamp(start_s) for start_s in instants("2020-04-30T23:00", 49, HOUR)]
    (tmp_path / "meters.csv").write_text(wide(times, [1] * 49, [1] * 49, [1] * 49))
    shutil.copytree(CASES / "csv_feeders", tmp_path / "feeders")
    return tmp_path


def write(folder: Path, carbon: str, network: str = NETWORK) -> Path:
    """A scenario with these lines in its [carbon] table."""
    text = Village(folder).text()
    if network:
        for load in ("load_a", "load_b"):
            text = text.replace(f'load = "{load}"', f'load = "{load}"\nbus = "near"')
    path = folder / "village.toml"
    path.write_text(f"{text}{network}[carbon]\n{carbon}", encoding="utf-8")
    return path


def read(folder: Path, carbon: str) -> CarbonPolicy | None:
    return load_scenario(write(folder, carbon)).carbon


def problems(folder: Path, carbon: str, network: str = NETWORK) -> list[str]:
    with pytest.raises(InputError) as caught:
        load_scenario(write(folder, carbon, network))
    return [str(problem).removeprefix("village.toml: ") for problem in caught.value.problems]


def file_of_imports(folder: Path, first: str, hours: int) -> None:
    """Write an intensity file whose value rises by one each hour."""
    rows = [
        f"{stamp(start_s).replace(' ', 'T')}Z,{400_000 + hour}"
        for hour, start_s in enumerate(instants(first, hours, HOUR))
    ]
    text = "\n".join(["start,mg_per_kwh", *rows, ""])
    (folder / "grid.csv").write_text(text, encoding="utf-8")


def test_empty_table_gives_no_policy(folder: Path) -> None:
    assert read(folder, "") is None


def test_all_keys(folder: Path) -> None:
    keys = "import_mg_per_kwh = 420_000\ngeneration_mg_per_kwh = 41_000\nsupplier_mg_per_kwh = 0\n"
    policy = read(folder, keys)
    assert policy == CarbonPolicy(CarbonRules(41_000, 0), 420_000, None)
    assert import_mg_per_kwh(policy, [0, 900, 2**40]) == [420_000] * 3


def test_generation_defaults_to_zero_and_supplier_to_the_import_intensity(folder: Path) -> None:
    policy = read(folder, "import_mg_per_kwh = 420_000\n")
    assert policy == CarbonPolicy(CarbonRules(0, 420_000), 420_000, None)


def test_imports_over_time(folder: Path) -> None:
    """A file that covers only the traded day suffices; each slot uses the row that contains it."""
    file_of_imports(folder, "2020-05-01T23:00", 24)
    policy = read(folder, 'imports = "grid.csv"\nsupplier_mg_per_kwh = 1\n')
    assert policy == CarbonPolicy(CarbonRules(0, 1), 0, folder / "grid.csv")
    starts = [FIRST_S, FIRST_S + 900, FIRST_S + HOUR, FIRST_S + DAY_S - 1]
    assert import_mg_per_kwh(policy, starts) == [400_000, 400_000, 400_001, 400_023]
    with pytest.raises(InputError, match="has no value at 2020-05-02T23:00:00Z"):
        import_mg_per_kwh(policy, [FIRST_S + DAY_S])


@pytest.mark.parametrize(
    ("first", "hours", "gap"),
    [
        ("2020-05-02T00:00", 23, "has no value at 2020-05-01T23:00:00Z"),
        ("2020-05-01T23:00", 23, "has no value at 2020-05-02T22:00:00Z"),
        ("2020-06-01T00:00", 24, "has no value at 2020-05-01T23:00:00Z"),
    ],
)
def test_a_file_that_does_not_cover_the_day(folder: Path, first: str, hours: int, gap: str) -> None:
    """A gap at either end is detected before the run starts."""
    file_of_imports(folder, first, hours)
    (problem,) = problems(folder, 'imports = "grid.csv"\nsupplier_mg_per_kwh = 1\n')
    assert problem.startswith("carbon.imports: grid.csv: ")
    assert gap in problem
    assert problem.endswith("add the missing rows")


def test_life_cycle_intensities_are_rejected(folder: Path) -> None:
    file_of_imports(folder, "2020-05-01T23:00", 24)
    file = folder / "grid.csv"
    file.write_text(file.read_text("utf-8").replace("mg_per_kwh", "LCA mg/kWh"), "utf-8")
    (problem,) = problems(folder, 'imports = "grid.csv"\nsupplier_mg_per_kwh = 400_000\n')
    assert problem.startswith("carbon.imports")


def test_a_file_that_is_not_there(folder: Path) -> None:
    (problem,) = problems(folder, 'imports = "none.csv"\nsupplier_mg_per_kwh = 1\n')
    assert problem.startswith("carbon.imports: ")
    assert "cannot be read: No such file or directory" in problem


def test_every_error_in_the_file_is_reported(folder: Path) -> None:
    rows = "start,mg_per_kwh\nnoon,1\n2020-05-01T23:00:00Z,-4\n2020-05-02T00:00:00Z,\n"
    (folder / "grid.csv").write_text(rows, encoding="utf-8")
    messages = problems(folder, 'imports = "grid.csv"\nsupplier_mg_per_kwh = 1\n')
    assert [text.split(": ")[1] for text in messages] == ["grid.csv:2", "grid.csv:3", "grid.csv"]


MISSING = "is missing; allowed: a whole number from 0 to 3000000; add"


@pytest.mark.parametrize(
    ("keys", "said"),
    [
        ("generation_mg_per_kwh = 1\n", [f"carbon.import_mg_per_kwh: {MISSING} import_mg_per_kwh"]),
        ("supplier_mg_per_kwh = 1\n", [f"carbon.import_mg_per_kwh: {MISSING} import_mg_per_kwh"]),
        (
            "import_mg_per_kwh = 3_000_001\n",
            ["carbon.import_mg_per_kwh: 3000001 is not allowed; allowed: a whole number from 0 to"],
        ),
        ("import_mg_per_kwh = -1\n", ["carbon.import_mg_per_kwh: -1 is not allowed"]),
        ("import_mg_per_kwh = 0.4\n", ["carbon.import_mg_per_kwh: 0.4 is not allowed"]),
        ("import_mg_per_kwh = true\n", ["carbon.import_mg_per_kwh: "]),
        (
            "import_mg_per_kwh = 1\ngeneration_mg_per_kwh = -1\nsupplier_mg_per_kwh = 4_000_000\n",
            [
                "carbon.generation_mg_per_kwh: -1 is not allowed",
                "carbon.supplier_mg_per_kwh: 4000000 is not allowed",
            ],
        ),
        ("imports = 5\nsupplier_mg_per_kwh = 1\n", ["carbon.imports: 5 is not allowed"]),
        ("imports_mg_per_kwh = 5\n", ["carbon.imports_mg_per_kwh: is not a known key; did you"]),
        (
            "import_mg_per_kwh = 1\ngeneraton_mg_per_kwh = 5\n",
            ["carbon.generaton_mg_per_kwh: is not a known key; did you mean 'generation_"],
        ),
    ],
)
def test_invalid_keys_are_reported(folder: Path, keys: str, said: list[str]) -> None:
    messages = problems(folder, keys)
    assert len(messages) == len(said), messages
    for text, start in zip(messages, said, strict=True):
        assert text.startswith(start), text


def test_out_of_range_message_names_the_unit(folder: Path) -> None:
    (problem,) = problems(folder, "import_mg_per_kwh = 400_000_000\n")
    assert problem.endswith("give mg/kWh: 400 g/kWh is 400000")


def test_import_series_requires_a_supplier_intensity(folder: Path) -> None:
    """The supplier's intensity is a single number, and does not default to the file's mean."""
    file_of_imports(folder, "2020-05-01T23:00", 24)
    (problem,) = problems(folder, 'imports = "grid.csv"\n')
    assert problem.startswith(f"carbon.supplier_mg_per_kwh: {MISSING} supplier_mg_per_kwh")


def test_constant_and_file_are_mutually_exclusive(folder: Path) -> None:
    file_of_imports(folder, "2020-05-01T23:00", 24)
    keys = 'imports = "grid.csv"\nimport_mg_per_kwh = 1\nsupplier_mg_per_kwh = 1\n'
    assert problems(folder, keys) == [
        (
            "carbon.import_mg_per_kwh: has no meaning here: imports already gives this value as a "
            "time series; remove it"
        )
    ]


def test_without_a_network_each_key_is_refused(folder: Path) -> None:
    keys = "import_mg_per_kwh = 1\ngeneration_mg_per_kwh = 1\n"
    why = "carbon tracing needs a power flow, but the scenario has no network"
    assert problems(folder, keys, network="") == [
        f"carbon.{key}: has no meaning here: {why}; remove it"
        for key in ("import_mg_per_kwh", "generation_mg_per_kwh")
    ]


def test_rows_are_weighted_by_their_time_in_the_slot(folder: Path) -> None:
    rows = "start,mg_per_kwh\n2020-05-01T23:00Z,100\n2020-05-02T00:00Z,500\n"
    (folder / "grid.csv").write_text(rows, encoding="utf-8")
    policy = CarbonPolicy(CarbonRules(0, 0), 0, folder / "grid.csv")
    assert import_mg_per_kwh(policy, [FIRST_S, FIRST_S + 900], [2 * HOUR, HOUR]) == [300, 200]
    with pytest.raises(InputError):
        import_mg_per_kwh(policy, [FIRST_S + 1], 2 * HOUR)


@pytest.mark.parametrize(
    ("keys", "suspects"),
    [
        ("import_mg_per_kwh = 400", ["import_mg_per_kwh"]),
        ("import_mg_per_kwh = 9000\ngeneration_mg_per_kwh = 41", ["generation_mg_per_kwh"]),
        ('imports = "grid.csv"\nsupplier_mg_per_kwh = 350', ["supplier_mg_per_kwh", "imports"]),
    ],
)
def test_factors_in_grams_give_a_warning(folder: Path, keys: str, suspects: list[str]) -> None:
    rows = "start,mg_per_kwh\n2020-05-01T23:00Z,0\n2020-05-02T11:00Z,500\n"
    (folder / "grid.csv").write_text(rows, encoding="utf-8")
    warnings = list_implausible_values(load_scenario(write(folder, keys)))
    assert [warning.split()[0] for warning in warnings] == [f"carbon.{key}" for key in suspects]
