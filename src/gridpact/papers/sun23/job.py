"""One tracing job from the child chains to the traced carbon, with a provider that cheats.

Source: [SUN23], figure 2 and sections 3.1 and 4.3.
"""

import msgspec

from gridpact.core.errors import invariant
from gridpact.core.model.trace_jobs import TraceMode
from gridpact.core.scratch import scratch_folder
from gridpact.core.units import NANO_PER_CURRENCY
from gridpact.lab.faulty_providers import command_of
from gridpact.papers.page import Progress, Study
from gridpact.papers.plots import Plot
from gridpact.papers.sun23.job_picture import Stages, draw_job
from gridpact.papers.sun23.tracing.study import SEED, four_nodes
from gridpact.simulation.outsourcing import jobs
from gridpact.simulation.outsourcing.driver import CURRENCY
from gridpact.simulation.outsourcing.packages import FlowPart, part_of_flow, split

PROVIDERS = ("honest", "zeros", "honest")
SUBSTATIONS = 2
TERMS = jobs.JobTerms(TraceMode.DOUBLE, NANO_PER_CURRENCY, 5 * NANO_PER_CURRENCY, timeout_s=300)
CAPTION = (
    "Our simplified version of the paper's path, in one job whose second provider returns zeros. "
    "The operator masks the data here. The picture omits the parent chain, the unmasking, and the "
    "recalculation that section 4.3 asks of both providers before a third is hired. In our "
    "stand-in grid, G1 captures most of its carbon, so bus 4 gets cleaner power than bus 3."
)


def run_job(progress: Progress = lambda *_: None) -> Study:
    """Outsource the four buses from two child chains, with one provider that returns zeros."""
    flow, curves = four_nodes()
    units = zip(curves, flow.p_source_mw[0].tolist(), strict=True)
    grid = part_of_flow(flow, [0.0, 0.0], dict(zip(flow.network.source_ids, units, strict=True)))
    commands = [command_of(behaviour) for behaviour in PROVIDERS]
    hosts = jobs.Hosts(slaves=True)
    with scratch_folder() as folder:
        run = jobs.outsource_on_ledger(grid, commands, SUBSTATIONS, folder, TERMS, SEED, hosts)
        invariant(None not in run.right, "a provider's process did not answer")
        rates = msgspec.json.decode((folder / jobs.RATES).read_bytes(), type=jobs.RatesFile)
    progress(1, 1)
    # A job's masks are secret and differ in every run, and so do the last digits of its results.
    rates = jobs.RatesFile(
        "",
        [(bus, round(rate, 6)) for bus, rate in rates.loads],
        [(name, round(rate, 6), round(loss, 6)) for name, rate, loss in rates.branches],
    )
    penalties = "; ".join(
        f"{paid.payer} pays {paid.amount_nano / NANO_PER_CURRENCY:g} {CURRENCY} to {paid.payee}"
        for paid in run.job.payments
        if paid.payer in run.job.strikes
    )
    title = "From the child chains to the traced carbon"
    plot = Plot(title, CAPTION, draw_job(title, _list_stages(grid, run), grid, rates))
    numbers = {"loads": rates.loads, "branches": rates.branches, "penalties": penalties}
    return Study("job", title, "", [plot], numbers)


def _list_stages(grid: FlowPart, run: jobs.OutsourcedRun) -> Stages:
    job = run.job
    parts = zip(job.terms.substations, split(grid, SUBSTATIONS), strict=True)
    answers = [
        (f"<b>{task.provider}</b><br>right answer", "trade")
        if is_right
        else (f"<b>{task.provider}</b><br>wrong answer", "offer")
        for task, is_right in zip(job.runs, run.right, strict=True)
    ]
    masks = "The operator joins<br>the data, and draws<br>a secret mask for<br>each provider."
    dispute = (
        f"The answers differ,<br>so {job.runs[-1].provider} is hired.<br>"
        f"It exposes {' and '.join(dict.fromkeys(job.strikes))},<br>which has to pay."
    )
    return {
        "1. Child chains": [
            (f"<b>{name}</b><br>buses {' and '.join(part.buses)}", "bid") for name, part in parts
        ],
        "2. Masks": [(masks, "grid")],
        "3. Two providers": answers[:2],
        "4. Double check": [(dispute if job.strikes else "The answers agree.", "grid")],
    }
