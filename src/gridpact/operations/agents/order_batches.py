"""Combination of an agent's orders for many slots into one transaction."""

from collections.abc import Iterable, Iterator
from itertools import batched, groupby, pairwise
from typing import cast

from gridpact.ledger.rules.transactions import (
    BATCH_ORDERS_MAX,
    Kind,
    OrderBatchPayload,
    OrderPayload,
    PlaceOrder,
    PlaceOrderBatch,
)
from gridpact.node.client.submitter import NEVER_S
from gridpact.operations.duty import Request, Step


def batch_orders(steps: Iterable[Step]) -> Iterator[Step]:
    """Yield the steps of one market's agent, with each run of orders as batches."""
    for is_order, run in groupby(steps, _is_plain_order):
        if not is_order:
            yield from run
            continue
        orders = cast("list[Request]", list(run))
        for batch in batched(orders, BATCH_ORDERS_MAX):
            yield from _combine(list(batch))


def split_orders(request: Request) -> list[Request]:
    """Return a request for each order that a request places; none if it is of another kind."""
    body, payload = request.body, request.payload
    if isinstance(body, PlaceOrderBatch) and isinstance(payload, OrderBatchPayload):
        return [
            Request(Kind.ORDER, PlaceOrder(body.market, start_s), order, request.what)
            for start_s, order in zip(body.slot_starts_s, payload.orders, strict=True)
        ]
    return [request] if request.kind == Kind.ORDER else []


def _is_plain_order(step: Step) -> bool:
    return (
        isinstance(step, Request)
        and step.kind == Kind.ORDER
        and step.on_verdict is None
        and step.expiry_s == NEVER_S
    )


def _combine(orders: list[Request]) -> list[Request]:
    bodies = [cast("PlaceOrder", order.body) for order in orders]
    starts_s = [body.slot_start_s for body in bodies]
    if len(orders) == 1 or any(earlier >= later for earlier, later in pairwise(starts_s)):
        return orders
    payload = OrderBatchPayload([cast("OrderPayload", order.payload) for order in orders])
    body = PlaceOrderBatch(bodies[0].market, starts_s)
    return [Request(Kind.ORDER_BATCH, body, payload, "place orders")]
