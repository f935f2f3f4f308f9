"""Tracing kernels for meshed networks: topological order, with loop flows solved as blocks.

Buses are swept from upstream to downstream. Circulating power has no such order, so each strongly
connected component forms a block whose equations are solved together and exactly. A source's shares
are swept like an intensity, but only through the buses that it reaches.

numba's cache detects changes to this file only, so kernels that call each other are all defined
here. After changing `DEAD_MW`, also change this file to invalidate the cache.
"""

import numpy as np

from gridpact.core.jit import kernel
from gridpact.core.quantize import FloatArray, IntArray
from gridpact.energy.carbon.kernels import DEAD_MW

CLOSED_RING = -1
"""Pivot value that marks a loop of buses that no source reaches."""

NOISE_MW = 1e-7
"""Threshold for a loop flow without a source: above it an error, below it solver noise."""

NEITHER, FORWARD, BACKWARD = 0, 1, 2
"""Flow direction in a branch: none, towards the to-bus, or towards the from-bus."""


def _flow_direction(first_mw: float, second_mw: float) -> int:
    """Return the flow direction, given the power entering the branch at each end."""
    if first_mw > DEAD_MW and second_mw < -DEAD_MW:
        return FORWARD
    if second_mw > DEAD_MW and first_mw < -DEAD_MW:
        return BACKWARD
    return NEITHER


def branch_outflow(
    branch: int,
    bus: int,
    p_from: FloatArray,
    p_to: FloatArray,
    from_bus: IntArray,
    to_bus: IntArray,
) -> tuple[int, float]:
    """Return the branch's other end and the power that arrives there from `bus`, or 0."""
    direction = _flow_direction(p_from[branch], p_to[branch])
    if from_bus[branch] == bus:
        return to_bus[branch], -p_to[branch] if direction == FORWARD else 0.0
    return from_bus[branch], -p_from[branch] if direction == BACKWARD else 0.0


@kernel()
def sort_buses(
    p_from: FloatArray,
    p_to: FloatArray,
    from_bus: IntArray,
    to_bus: IntArray,
    start: IntArray,
    incident: IntArray,
) -> tuple[IntArray, IntArray]:
    """Sort the buses topologically by flow direction, grouping loop flows into blocks.

    Args:
        p_from, p_to: shape (L,), one snapshot.
        start, incident: the branches at bus i are `incident[start[i]:start[i + 1]]`.

    Returns:
        the sorted buses, and the start of each block followed by the number of buses. Without loop
        flows every block is one bus.
    """
    buses = start.size - 1
    in_degree = np.zeros(buses, np.int64)
    for b in range(from_bus.size):
        direction = _flow_direction(p_from[b], p_to[b])
        if direction == FORWARD:
            in_degree[to_bus[b]] += 1
        elif direction == BACKWARD:
            in_degree[from_bus[b]] += 1
    order = np.empty(buses, np.int64)
    tail = 0
    for i in range(buses):
        if in_degree[i] == 0:
            order[tail] = i
            tail += 1
    head = 0
    while head < tail:
        i = order[head]
        head += 1
        for k in range(start[i], start[i + 1]):
            b = incident[k]
            other, mw = branch_outflow(b, i, p_from, p_to, from_bus, to_bus)
            if mw > 0.0:
                in_degree[other] -= 1
                if in_degree[other] == 0:
                    order[tail] = other
                    tail += 1
    if tail == buses:
        return order, np.arange(buses + 1)
    return _sort_components(p_from, p_to, from_bus, to_bus, start, incident, order, tail, in_degree)


def _sort_components(  # noqa: PLR0913, PLR0917 - arrays, once
    p_from: FloatArray,
    p_to: FloatArray,
    from_bus: IntArray,
    to_bus: IntArray,
    start: IntArray,
    incident: IntArray,
    order: IntArray,
    sorted_count: int,
    in_degree: IntArray,
) -> tuple[IntArray, IntArray]:
    """Order the still unsorted buses by strongly connected components, upstream first.

    This is an iterative Tarjan's algorithm. It emits components in reverse topological order, so
    they are reversed at the end.
    """
    buses = start.size - 1
    index = np.full(buses, -1, np.int64)
    low = np.zeros(buses, np.int64)
    on_stack = np.zeros(buses, np.bool_)
    cursor = start[:-1].copy()
    stack, path = np.empty(buses, np.int64), np.empty(buses, np.int64)
    closed, block = np.empty(buses, np.int64), np.empty(buses, np.int64)
    height, count, blocks, number = 0, 0, 0, 0
    for root in range(buses):
        if in_degree[root] == 0 or index[root] >= 0:
            continue
        path[0], length = root, 1
        while length > 0:
            i = path[length - 1]
            if index[i] < 0:
                index[i] = low[i] = number
                number += 1
                stack[height] = i
                height += 1
                on_stack[i] = True
            deeper = False
            while cursor[i] < start[i + 1]:
                b = incident[cursor[i]]
                cursor[i] += 1
                other, mw = branch_outflow(b, i, p_from, p_to, from_bus, to_bus)
                if mw == 0.0:
                    continue
                if index[other] < 0:
                    path[length] = other
                    length += 1
                    deeper = True
                    break
                if on_stack[other]:
                    low[i] = min(low[i], index[other])
            if deeper:
                continue
            length -= 1
            if length > 0:
                low[path[length - 1]] = min(low[path[length - 1]], low[i])
            if low[i] == index[i]:
                while True:
                    height -= 1
                    other = stack[height]
                    on_stack[other] = False
                    closed[count], block[count] = other, blocks
                    count += 1
                    if other == i:
                        break
                blocks += 1
    starts = np.empty(sorted_count + blocks + 1, np.int64)
    starts[:sorted_count] = np.arange(sorted_count)
    position = sorted_count
    for k in range(count - 1, -1, -1):
        if k == count - 1 or block[k] != block[k + 1]:
            starts[sorted_count + blocks - 1 - block[k]] = position
        order[position] = closed[k]
        position += 1
    starts[sorted_count + blocks] = buses
    return order, starts


@kernel()
def sweep_ordered(  # noqa: PLR0913, PLR0917 - arrays, once
    p_source: FloatArray,
    intensity: FloatArray,
    source_bus: IntArray,
    p_from: FloatArray,
    p_to: FloatArray,
    from_bus: IntArray,
    to_bus: IntArray,
    start: IntArray,
    incident: IntArray,
    result: FloatArray,
) -> tuple[int, int]:
    """Compute the bus intensities of any network, reusing the order until a flow reverses.

    Args:
        start, incident: the branches at each bus.
        result: shape (T, B), filled with intensities in t/MWh.

    Returns:
        (-1, -1), or the snapshot and a bus of a loop that no source reaches.
    """
    buses = start.size - 1
    through, carbon = np.empty(buses), np.empty(buses)
    directions = np.full(from_bus.size, -1, np.int64)
    order, blocks = np.empty(0, np.int64), np.empty(0, np.int64)
    for t in range(p_from.shape[0]):
        same = True
        for b in range(from_bus.size):
            direction = _flow_direction(p_from[t, b], p_to[t, b])
            same &= direction == directions[b]
            directions[b] = direction
        if not same or t == 0:
            order, blocks = sort_buses(p_from[t], p_to[t], from_bus, to_bus, start, incident)
        through[:] = 0.0
        carbon[:] = 0.0
        for g in range(source_bus.size):
            p = p_source[t, g]
            if p > 0.0:
                through[source_bus[g]] += p
                carbon[source_bus[g]] += p * intensity[t, g]
        for k in range(blocks.size - 1):
            if blocks[k + 1] - blocks[k] > 1:
                members = order[blocks[k] : blocks[k + 1]]
                factors, pivots = ring_factors(
                    members, through, p_from[t], p_to[t], from_bus, to_bus, start, incident
                )
                if pivots[0] == CLOSED_RING:
                    return t, members[0]
                solve_ring(factors, pivots, members, carbon)
                for i in members:
                    carbon[i] *= through[i]
            for position in range(blocks[k], blocks[k + 1]):
                i = order[position]
                if through[i] <= DEAD_MW:
                    result[t, i] = np.nan
                    continue
                rho = carbon[i] / through[i]
                result[t, i] = rho
                for entry in range(start[i], start[i + 1]):
                    b = incident[entry]
                    other, mw = branch_outflow(b, i, p_from[t], p_to[t], from_bus, to_bus)
                    if mw > 0.0 and not _is_in_block(other, order, blocks, k):
                        through[other] += mw
                        carbon[other] += mw * rho
    return -1, -1


def _is_in_block(bus: int, order: IntArray, blocks: IntArray, k: int) -> bool:
    """Return whether a bus is in loop-flow block k; blocks are small, so a linear scan suffices."""
    is_member = False
    if blocks[k + 1] - blocks[k] > 1:
        for position in range(blocks[k], blocks[k + 1]):
            is_member |= order[position] == bus
    return is_member


@kernel(size=lambda members, *_: members.size**3)  # a dense LU factorisation
def ring_factors(
    members: IntArray,
    through: FloatArray,
    p_from: FloatArray,
    p_to: FloatArray,
    from_bus: IntArray,
    to_bus: IntArray,
    start: IntArray,
    incident: IntArray,
) -> tuple[FloatArray, IntArray]:
    """Compute the LU factorisation of the equations of one loop-flow block.

    Row i is the carbon balance of bus i: P_i rho_i - sum P_ji rho_j = carbon inflow from outside
    the block. The rows are diagonally dominant, because the P_ji are part of P_i, so pivoting is
    only a precaution.

    Args:
        through: on entry the inflow from outside the block; on return the total throughflow.

    Returns:
        the LU factors and the pivot row of each column. If the block has no inflow, the first pivot
        is `CLOSED_RING`, unless the circulating power is below `NOISE_MW`; then the throughflow is
        set to zero.
    """
    size = members.size
    matrix = np.zeros((size, size))
    pivots = np.empty(size, np.int64)
    position = np.full(start.size - 1, -1, np.int64)
    for i in range(size):
        position[members[i]] = i
    outside, inside = 0.0, 0.0
    for i in range(size):
        outside += through[members[i]]
    for i in range(size):
        for entry in range(start[members[i]], start[members[i] + 1]):
            b = incident[entry]
            other, mw = branch_outflow(b, members[i], p_from, p_to, from_bus, to_bus)
            if mw > 0.0 and position[other] >= 0:
                matrix[position[other], i] -= mw
                through[other] += mw
                inside = max(inside, mw)
    if outside <= DEAD_MW and inside > NOISE_MW:
        pivots[0] = CLOSED_RING
        return matrix, pivots
    if outside <= DEAD_MW:
        through[members] = 0.0
        return np.eye(size), np.arange(size)
    for i in range(size):
        matrix[i, i] += through[members[i]]
    for column in range(size):
        best = column
        for row in range(column + 1, size):
            if abs(matrix[row, column]) > abs(matrix[best, column]):
                best = row
        pivots[column] = best
        for k in range(size):
            matrix[column, k], matrix[best, k] = matrix[best, k], matrix[column, k]
        for row in range(column + 1, size):
            factor = matrix[row, column] / matrix[column, column]
            matrix[row, column] = factor
            for k in range(column + 1, size):
                matrix[row, k] -= factor * matrix[column, k]
    return matrix, pivots


@kernel()
def solve_ring(
    factors: FloatArray, pivots: IntArray, members: IntArray, values: FloatArray
) -> None:
    """Solve one loop-flow block: `values` turns from its buses' carbon inflows into intensities."""
    size = members.size
    work = np.empty(size)
    for i in range(size):
        work[i] = values[members[i]]
    for column in range(size):
        work[column], work[pivots[column]] = work[pivots[column]], work[column]
    for row in range(size):
        for k in range(row):
            work[row] -= factors[row, k] * work[k]
    for row in range(size - 1, -1, -1):
        for k in range(row + 1, size):
            work[row] -= factors[row, k] * work[k]
        work[row] /= factors[row, row]
    for i in range(size):
        values[members[i]] = work[i]


@kernel()
def prepare_distribution(  # noqa: PLR0913, PLR0917 - arrays, once
    p_source: FloatArray,
    source_bus: IntArray,
    p_from: FloatArray,
    p_to: FloatArray,
    from_bus: IntArray,
    to_bus: IntArray,
    start: IntArray,
    incident: IntArray,
    order: IntArray,
    blocks: IntArray,
) -> tuple[FloatArray, IntArray, IntArray, FloatArray, FloatArray, IntArray, int]:
    """Prepare one snapshot's flows for `share_columns`.

    Returns:
        the throughflow of each bus; the outflows of each position in CSR form (starts, receiving
        buses and power), excluding those within a block; the concatenated LU factors and pivots of
        all blocks; and a bus of a loop that no source reaches, or -1.
    """
    buses = start.size - 1
    through = np.zeros(buses)
    for g in range(source_bus.size):
        through[source_bus[g]] += max(p_source[g], 0.0)
    block_of = np.empty(buses, np.int64)
    squares, rows = 0, 0
    for k in range(blocks.size - 1):
        size = blocks[k + 1] - blocks[k]
        if size > 1:
            squares += size * size
            rows += size
        for position in range(blocks[k], blocks[k + 1]):
            block_of[order[position]] = k
    factors, pivots = np.empty(squares), np.empty(rows, np.int64)
    out_start = np.zeros(buses + 1, np.int64)
    out_bus = np.empty(from_bus.size, np.int64)
    out_mw = np.empty(from_bus.size)
    squares, rows, count = 0, 0, 0
    for k in range(blocks.size - 1):
        size = blocks[k + 1] - blocks[k]
        if size > 1:
            members = order[blocks[k] : blocks[k + 1]]
            lu, exchanges = ring_factors(
                members, through, p_from, p_to, from_bus, to_bus, start, incident
            )
            if exchanges[0] == CLOSED_RING:
                return through, out_start, out_bus, out_mw, factors, pivots, members[0]
            factors[squares : squares + size * size] = lu.ravel()
            pivots[rows : rows + size] = exchanges
            squares += size * size
            rows += size
        for position in range(blocks[k], blocks[k + 1]):
            i = order[position]
            for entry in range(start[i], start[i + 1]):
                b = incident[entry]
                other, mw = branch_outflow(b, i, p_from, p_to, from_bus, to_bus)
                if mw > 0.0 and through[i] > DEAD_MW and block_of[other] != k:
                    through[other] += mw
                    out_bus[count], out_mw[count] = other, mw
                    count += 1
            out_start[position + 1] = count
    return through, out_start, out_bus, out_mw, factors, pivots, -1


# Each source can reach every bus.
@kernel(size=lambda sources, _p, _bus, order, *_: sources.size * order.size)
def share_columns(  # noqa: PLR0913, PLR0917 - arrays, once
    sources: IntArray,
    p_source: FloatArray,
    source_bus: IntArray,
    order: IntArray,
    blocks: IntArray,
    through: FloatArray,
    out_start: IntArray,
    out_bus: IntArray,
    out_mw: FloatArray,
    factors: FloatArray,
    pivots: IntArray,
) -> tuple[IntArray, IntArray, FloatArray]:
    """Compute the buses that each source reaches, and its power through them.

    Args:
        sources: indices of the requested sources.
        out_start and the rest: results of `prepare_distribution`.

    Returns:
        a matrix in CSC form: column starts, bus indices and power in MW.
    """
    buses = order.size
    first_block = np.empty(buses, np.int64)
    for k in range(blocks.size - 1):
        first_block[order[blocks[k] : blocks[k + 1]]] = k
    power = np.zeros(buses)
    marked = np.zeros(buses, np.bool_)
    starts = np.zeros(sources.size + 1, np.int64)
    entry_bus, entry_mw, count = np.empty(4 * buses, np.int64), np.empty(4 * buses), 0
    # Offsets of each block's LU factors and pivots.
    square, row = np.zeros(blocks.size, np.int64), np.zeros(blocks.size, np.int64)
    for k in range(blocks.size - 1):
        size = blocks[k + 1] - blocks[k]
        square[k + 1] = square[k] + (size * size if size > 1 else 0)
        row[k + 1] = row[k] + (size if size > 1 else 0)
    for column in range(sources.size):
        p = p_source[sources[column]]
        origin = source_bus[sources[column]]
        pending = 0
        if p > 0.0:
            power[origin] = p
            marked[origin] = True
            pending = 1
        if count + buses > entry_bus.size:
            entry_bus = np.concatenate((entry_bus, np.empty(entry_bus.size, np.int64)))
            entry_mw = np.concatenate((entry_mw, np.empty(entry_mw.size)))
        k = first_block[origin]
        while pending > 0:
            size = blocks[k + 1] - blocks[k]
            members = order[blocks[k] : blocks[k + 1]]
            if size > 1:
                touched = 0
                for i in members:
                    touched += marked[i]
                if touched:
                    lu = factors[square[k] : square[k + 1]].reshape((size, size))
                    solve_ring(lu, pivots[row[k] : row[k + 1]], members, power)
                    for i in members:
                        power[i] *= through[i]
                        marked[i] = True
                    pending += size - touched
            for position in range(blocks[k], blocks[k + 1]):
                i = order[position]
                if not marked[i]:
                    continue
                marked[i] = False
                pending -= 1
                entry_bus[count], entry_mw[count] = i, power[i]
                count += 1
                for entry in range(out_start[position], out_start[position + 1]):
                    other = out_bus[entry]
                    power[other] += power[i] / through[i] * out_mw[entry]
                    pending += not marked[other]
                    marked[other] = True
                power[i] = 0.0
            k += 1
        starts[column + 1] = count
    return starts, entry_bus[:count].copy(), entry_mw[:count].copy()
