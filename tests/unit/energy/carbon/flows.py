"""Small and random balanced flows, and a dense reference solver for the extended network."""

from collections.abc import Sequence

import numpy as np

from gridpact.core.model.carbon import FlowNetwork, LoadKind, SolvedFlow, SourceKind

Branch = tuple[str, str, float, float]
"""A branch: its from-bus, its to-bus, and the power entering the branch at each end."""


def make_flow(
    branches: Sequence[Branch],
    sources: Sequence[tuple[str, str, float]],
    loads: Sequence[tuple[str, str, float]],
    buses: Sequence[str] = (),
    kinds: dict[str, SourceKind | LoadKind] | None = None,
) -> SolvedFlow:
    """Build one snapshot; sources and loads are given as (id, bus, MW)."""
    kinds = kinds or {}
    ends = [name for a, b, *_ in branches for name in (a, b)]
    names = list(dict.fromkeys([*buses, *ends, *(bus for _, bus, _ in [*sources, *loads])]))
    bus_index = {name: i for i, name in enumerate(names)}

    def int_array(values: list[int]) -> np.ndarray:
        return np.array(values, dtype=np.int64)

    network = FlowNetwork(
        bus_ids=tuple(names),
        branch_ids=tuple(f"{a}-{b}-{i}" for i, (a, b, *_) in enumerate(branches)),
        from_bus=int_array([bus_index[a] for a, *_ in branches]),
        to_bus=int_array([bus_index[b] for _, b, *_ in branches]),
        source_ids=tuple(name for name, *_ in sources),
        source_bus=int_array([bus_index[bus] for _, bus, _ in sources]),
        source_kind=int_array([kinds.get(s[0], SourceKind.GENERATION) for s in sources]),
        load_ids=tuple(name for name, *_ in loads),
        load_bus=int_array([bus_index[bus] for _, bus, _ in loads]),
        load_kind=int_array([kinds.get(k[0], LoadKind.CONSUMPTION) for k in loads]),
    )

    def row(values: list[float]) -> np.ndarray:
        return np.array(values, dtype=np.float64).reshape(1, -1)

    return SolvedFlow(
        network,
        row([p for *_, p in sources]),
        row([p for *_, p in loads]),
        row([p for _, _, p, _ in branches]),
        row([p for *_, p in branches]),
    )


def stack_flows(flows: Sequence[SolvedFlow]) -> SolvedFlow:
    """Concatenate snapshots of one network in time."""
    return SolvedFlow(
        flows[0].network,
        np.concatenate([flow.p_source_mw for flow in flows]),
        np.concatenate([flow.p_load_mw for flow in flows]),
        np.concatenate([flow.p_from_mw for flow in flows]),
        np.concatenate([flow.p_to_mw for flow in flows]),
    )


def random_flow(
    seed: int, buses: int, branches: int, *, radial: bool = False, acyclic: bool = False
) -> SolvedFlow:
    """Generate a balanced snapshot with losses.

    Branches get random flows, and each bus then gets the sources or loads that balance it. Loop
    flows can therefore occur unless `acyclic` is set.
    """
    rng = np.random.default_rng(seed)
    number = np.arange(1, buses)
    other = (rng.random(buses - 1) * number).astype(np.int64)
    from_bus, to_bus = number, other
    if not radial:
        extra = rng.integers(0, buses, (2, branches))
        extra = extra[:, extra[0] != extra[1]]
        from_bus, to_bus = np.concatenate([number, extra[0]]), np.concatenate([other, extra[1]])
    sent = rng.uniform(1.0, 10.0, len(from_bus))
    received = sent * rng.uniform(0.9, 1.0, len(from_bus))
    forward = from_bus > to_bus if acyclic else rng.random(len(from_bus)) < 0.5
    p_from = np.where(forward, sent, -received)
    p_to = np.where(forward, -received, sent)
    dead = rng.random(len(from_bus)) < 0.05
    p_from[dead] = p_to[dead] = 0.0
    both = rng.random(len(from_bus)) < 0.05
    p_from[both], p_to[both] = 0.3, 0.2
    need = np.zeros(buses)
    np.add.at(need, from_bus, p_from)
    np.add.at(need, to_bus, p_to)
    through = rng.uniform(0.0, 5.0, buses) * (rng.random(buses) < 0.7)
    p_source = np.clip(need, 0.0, None) + through
    p_load = np.clip(-need, 0.0, None) + through
    first = 0.3 * p_source
    every = np.arange(buses)
    network = FlowNetwork(
        bus_ids=tuple(f"b{i}" for i in every),
        branch_ids=tuple(f"l{i}" for i in range(len(from_bus))),
        from_bus=from_bus.astype(np.int64),
        to_bus=to_bus.astype(np.int64),
        source_ids=tuple(f"{kind}{i}" for kind in "gh" for i in every),
        source_bus=np.concatenate([every, every]),
        source_kind=np.full(2 * buses, int(SourceKind.GENERATION)),
        load_ids=tuple(f"d{i}" for i in every),
        load_bus=every,
        load_kind=np.full(buses, int(LoadKind.CONSUMPTION)),
    )
    return SolvedFlow(
        network,
        np.concatenate([first, p_source - first])[None, :],
        p_load[None, :],
        p_from[None, :],
        p_to[None, :],
    )


def solve_dense(flow: SolvedFlow, snapshot: int = 0) -> tuple[np.ndarray, np.ndarray]:
    """Solve A_u X = B densely for the extended network, which has a virtual node per branch.

    Returns:
        power through each of the (buses + branches) nodes; shape (nodes, sources), MW of each
        source through each. Rows of nodes where nothing flows are 0.

    Source: [SUN23], section 4.1, as [WANG22] has it: A_u = I - F diag(1 / P).
    """
    network = flow.network
    buses = len(network.bus_ids)
    nodes = buses + len(network.branch_ids)
    feeds = np.zeros((nodes, nodes))
    for branch, (i, j) in enumerate(zip(network.from_bus, network.to_bus, strict=True)):
        for bus, p in ((i, flow.p_from_mw[snapshot, branch]), (j, flow.p_to_mw[snapshot, branch])):
            if p > 0:
                feeds[buses + branch, bus] += p
            else:
                feeds[bus, buses + branch] -= p
    injection = np.zeros((nodes, len(network.source_ids)))
    columns = np.arange(len(network.source_ids))
    injection[network.source_bus, columns] = flow.p_source_mw[snapshot]
    through = injection.sum(axis=1) + feeds.sum(axis=1)
    share = np.divide(feeds, through, out=np.zeros_like(feeds), where=through > 0)
    return through, np.linalg.solve(np.eye(nodes) - share, injection)
