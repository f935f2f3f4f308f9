"""The declaration of a paper: its experiments, headline results, figures and tables."""

from collections.abc import Callable, Mapping, Sequence
from contextlib import AbstractContextManager, nullcontext
from dataclasses import dataclass, replace
from statistics import fmean

from gridpact.core.errors import InvariantError
from gridpact.papers.claims import EvaluatedClaim, PaperClaim, Studies
from gridpact.papers.page import Claim, Progress, Study, Table
from gridpact.papers.plots import Plot

type ProgressDisplay = Callable[[str], AbstractContextManager[Progress]]
"""Opens the display of an experiment's progress under a label."""


@dataclass(frozen=True, slots=True)
class Experiment:
    """A simulation that a paper's page needs."""

    run: Callable[..., Study]
    """Takes the keyword `progress`, and `seeds` if the experiment has any."""
    seeds: int | None = None
    """Default number of seeds; None if the result is not averaged over seeds."""


@dataclass(frozen=True, slots=True)
class Exhibit:
    """Our counterpart of a paper's figure or table."""

    place: str
    """The paper's own number, such as `Figure 3`. It is unique among a paper's exhibits."""
    part: Plot | Table | str
    """A plot or a table with its caption, or a sentence on why there is no counterpart."""
    is_folded: bool = False
    """Whether it comes last and folded, as long tables do."""


@dataclass(frozen=True, slots=True)
class Paper:
    """A paper, and the contents of its page."""

    key: str
    """Citation key in `docs/reference/sources.md`."""
    title: str
    """Short description of the paper's subject."""
    citation: str
    summary: str
    """Two sentences on what the paper proposes."""
    experiments: Mapping[str, Experiment]
    """The experiments by name. The functions below receive their results under the same names."""
    headlines: Callable[[Studies], Sequence[Claim]]
    """Returns at most five main results, each with the reason why ours differs."""
    exhibits: Callable[[Studies], Sequence[Exhibit]]
    """Returns the figures and tables in the paper's order."""
    best: str
    """Place of the plot that opens the page, and the paper's page in the manual."""
    claims: Sequence[PaperClaim]
    data: Mapping[str, str]
    """Input data and their sources."""
    readings: Mapping[str, str]
    """Open points of the paper and gaps in our copy of it, each with our reading."""

    def choose_seeds(self, seeds: int | None) -> dict[str, int]:
        """Return the number of seeds of each experiment that has any; None means the default."""
        return {
            name: seeds or experiment.seeds
            for name, experiment in self.experiments.items()
            if experiment.seeds
        }

    def run(
        self,
        seeds: int | None = None,
        display: ProgressDisplay = lambda _: nullcontext(lambda *_: None),
    ) -> Studies:
        """Run the experiments one after another."""
        chosen = self.choose_seeds(seeds)
        studies = {}
        for name, experiment in self.experiments.items():
            options = {"seeds": chosen[name]} if name in chosen else {}
            with display(f"{self.key}: {name}") as progress:
                studies[name] = experiment.run(progress=progress, **options)
        return studies

    def evaluate(self, studies: Studies) -> list[EvaluatedClaim]:
        """Evaluate all claims against the studies' results."""
        return [claim.evaluate(self.key, studies) for claim in self.claims]


def find_part(study: Study, name: str, caption: str = "") -> Plot | Table:
    """Return a study's plot by its name, or its table by its title; a caption replaces its own."""
    for part in study.parts:
        if isinstance(part, Table) and part.title == name:
            return replace(part, words=caption or part.words)
        if isinstance(part, Plot) and part.figure.name == name:
            return replace(part, caption=caption or part.caption)
    raise InvariantError(f"the study {study.name} has no table and no plot {name!r}")


def describe_spread(values: Sequence[float], describe: Callable[[float], str]) -> str:
    """Format the mean of one value for each seed, and their range.

    >>> describe_spread([1, 2, 6], "{:.0f} ms".format)
    '3 ms (1 ms to 6 ms over 3 seeds)'
    """
    spread = f"{describe(min(values))} to {describe(max(values))} over {len(values)} seeds"
    return f"{describe(fmean(values))} ({spread})"
