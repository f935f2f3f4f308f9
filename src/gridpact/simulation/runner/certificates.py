"""Certificates in a trading day: devices report, the issuer issues, members retire for their use.

Batteries take part twice: certificates that are left at noon are retired for charging, and what a
battery then gives back in the evening gets new ones, less its losses. What is left then is sold on
the order book to members who used more in the same slot.
"""

from __future__ import annotations

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.model import ISSUER, Phase, Quality, Side, Verdict
from gridpact.core.model.certificates import (
    FREE,
    DailyUse,
    Device,
    DeviceTerms,
    Holding,
    MeasuredDay,
    Support,
)
from gridpact.core.units import ceil_divide
from gridpact.ledger.certificates.devices import STORAGE, output_max_wh
from gridpact.ledger.certificates.keys import device_key, holding_key, measured_key, use_key
from gridpact.ledger.certificates.measurements import register_of
from gridpact.ledger.certificates.order_book import REGISTER
from gridpact.ledger.certificates.storage import certifiable_output
from gridpact.ledger.certificates.transactions import (
    DevicePayload,
    IssueCertificates,
    IssuePayload,
    OpenZone,
    Pick,
    PremiumPayload,
    RegisterDevice,
    ReportDevice,
    RetireCertificates,
    RetirePayload,
    StatePremium,
)
from gridpact.ledger.goods.trading import orders_key, trades_key
from gridpact.ledger.goods.types import (
    CancelGoodsOrder,
    GoodsOrderPayload,
    GoodsOrders,
    GoodsTrades,
    MatchGoods,
    PlaceGoodsOrder,
)
from gridpact.ledger.rules.transactions import BatchPayload, Kind, SlotReading
from gridpact.simulation.runner.certificate_orders import SlotOrder, orders_of
from gridpact.simulation.runner.metering import EXPIRY_S, registers_wh

if TYPE_CHECKING:
    from gridpact.core.codec import Wire
    from gridpact.core.model import CertificatePolicy, Profiles, Scenario, Slot
    from gridpact.core.quantize import IntArray
    from gridpact.simulation.runner.market_agents import Delivered, MemberMeter
    from gridpact.simulation.runner.outbox import Outbox, Signed

SECONDS_PER_HOUR = 3600


@dataclass(slots=True)
class _Owned:
    """A device of the simulated day."""

    name: str
    owner: str
    row: int
    """Of the owner."""
    number: int
    """Of the meter among all meters."""
    terms: DeviceTerms
    seen: list[tuple[int, int]] = field(default_factory=list)
    """(taken, given) in the slots of the day so far."""

    def given_wh(self, slots: Sequence[Slot]) -> int:
        """Return what can be certified of the day's output."""
        return sum(
            min(given, output_max_wh(self.terms, slot.length_s))
            for (_, given), slot in zip(self.seen, slots, strict=True)
        )


class CertificateRun:
    """Writes what issuer, devices and members send about certificates."""

    def __init__(
        self,
        scenario: Scenario,
        profiles: Profiles,
        meters: Sequence[MemberMeter],
        metered_wh: IntArray,
        outbox: Outbox,
        policy: CertificatePolicy,
    ) -> None:
        """Find out who has a plant or a battery."""
        self.paid_nano: Counter[tuple[str, str]] = Counter()
        """By member and day of use: for certificates on the order book, below 0 for sellers."""
        self._scenario, self._profiles, self._meters = scenario, profiles, meters
        self._metered_wh, self._outbox, self._policy = metered_wh, outbox, policy
        self._devices = [
            device
            for row in range(len(scenario.members))
            for device in self._devices_of(row, [n for n, m in enumerate(meters) if m.row == row])
        ]
        if policy.official_every:
            plants = [one for one in self._devices if one.terms.technology != STORAGE]
            for one in plants[:: policy.official_every]:
                one.terms = msgspec.structs.replace(one.terms, official_go=1)

    def _devices_of(self, row: int, numbers: list[int]) -> list[_Owned]:
        """Return a member's plant and its battery."""
        member = self._scenario.members[row]
        most_wh = int(self._profiles.plant_wh[row].max(initial=0))
        if not most_wh or member.technology not in self._policy.scheme.technologies:
            return []
        number = numbers[0]  # where there are several, the first sees the plant alone
        only_connection = member.registers and member.home is None and not member.plant.column
        inside = self._policy.submetered and len(numbers) == 1 and not only_connection
        power_w = ceil_divide(most_wh * SECONDS_PER_HOUR, self._scenario.slot_length_s)
        found = [self._owned("pv", row, number, submetered=inside, p_max_w=power_w)]
        battery = member.home.battery if member.home is not None else None
        if inside and battery is not None and STORAGE in self._policy.scheme.technologies:
            found.append(
                self._owned(
                    "battery",
                    row,
                    number,
                    submetered=True,
                    p_max_w=battery.discharge_w,
                    p_min_w=-battery.charge_w,
                    efficiency_ppm=battery.charge_permille * battery.discharge_permille,
                )
            )
        return found

    def _owned(
        self,
        what: str,
        row: int,
        number: int,
        *,
        submetered: bool,
        p_max_w: int,
        p_min_w: int = 0,
        efficiency_ppm: int = 0,
    ) -> _Owned:
        scenario, member = self._scenario, self._scenario.members[row]
        is_plant, commissioned = not efficiency_ppm, member.plant.commissioned
        terms = DeviceTerms(
            zone=scenario.market_id,
            meter=self._meters[number].meter_id,
            submetered=int(submetered),
            technology=member.technology if is_plant else STORAGE,
            location=scenario.tariff.region,
            capacity_w=p_max_w,
            p_min_w=p_min_w,
            p_max_w=p_max_w,
            q_min_var=0,
            q_max_var=0,
            power_factor_permille=1_000,
            commissioned=commissioned.isoformat() if is_plant and commissioned else "",
            support=Support.NONE,
            official_go=0,
            efficiency_ppm=efficiency_ppm,
        )
        return _Owned(f"{what}.{row}", member.participant_id, row, number, terms)

    def opening(self) -> list[Signed]:
        """Open the zone and register all devices: in force with the first slots."""
        market = self._scenario.market_id
        zone = OpenZone(market, market, ISSUER, self._policy.scheme, 0)
        return [
            self._outbox.by_operator(Kind.OPEN_ZONE, zone),
            *(
                self._by_issuer(
                    Kind.REGISTER_DEVICE,
                    RegisterDevice(one.name, one.owner, 0),
                    DevicePayload(one.terms),
                )
                for one in self._devices
            ),
        ]

    def premiums(self, day: str) -> list[Signed]:
        """Let some members state, from this day on, what they pay for certified energy."""
        policy, stated = self._policy, {}
        for row, member in enumerate(self._scenario.members):
            usual = 0 if row % policy.premium_every else policy.premium_micro_per_kwh
            own = member.premium_micro_per_kwh
            stated[member.participant_id] = usual if own is None else own
        return [
            self._outbox.by(
                name, Kind.CERTIFICATE_PREMIUM, StatePremium(day), PremiumPayload(micro)
            )
            for name, micro in stated.items()
            if micro
        ]

    def observe(self, index: int, delivered: Delivered) -> None:
        """Note what all devices took and gave in a slot."""
        for one in self._devices:
            row = one.row
            charged_wh, discharged_wh = delivered.charged_wh[row], delivered.discharged_wh[row]
            if one.terms.technology == STORAGE:
                one.seen.append((charged_wh, discharged_wh))
            elif one.terms.submetered:
                used_wh = delivered.load_wh[row] + charged_wh - discharged_wh
                column = self._profiles.history + index
                # Behind the registers of a connection only the plant's own meter sees these.
                used_wh += int(self._profiles.plant_wh[row, column])
                used_wh -= int(self._profiles.pv_wh[row, column])
                one.seen.append((0, max(0, delivered.net_wh[row] + used_wh)))
            else:
                member, net_wh = (
                    self._scenario.members[row],
                    int(self._metered_wh[one.number, index]),
                )
                one.seen.append(registers_wh(member, self._profiles, row, index, net_wh))

    def readings(self, first: int) -> list[Signed]:
        """Write the reports of the day's submetered devices, due before their slots are final."""
        start_s = self._profiles.slots[first].start_s
        return [
            self._outbox.by(
                one.terms.meter,
                Kind.DEVICE_READINGS,
                ReportDevice(self._outbox.market, start_s, one.owner, one.name),
                BatchPayload(1, [SlotReading(Quality.MEASURED, *seen) for seen in one.seen]),
                expiry_s=start_s + EXPIRY_S,
            )
            for one in self._devices
            if one.terms.submetered
        ]

    async def of_day(self, slots: Sequence[Slot], day: str) -> None:
        """Issue and retire when all slots of a day are final."""
        plants = [
            one
            for one in self._devices
            if one.terms.technology != STORAGE and not one.terms.official_go
        ]
        await self._issue(slots, day, {one.name: one.given_wh(slots) for one in plants})
        await self._retire(day)
        storages = [one for one in self._devices if one.terms.technology == STORAGE]
        if storages:
            await self._charge(day, storages)
            await self._issue(slots, day, await self._given_back(slots, day, storages))
            await self._retire(day)
        if self._policy.scheme.same_slot:
            for technology in sorted({one.terms.technology for one in plants}):
                if await self._order(slots, day, technology):
                    await self._retire(day)
        for one in self._devices:
            one.seen.clear()

    async def _issue(self, slots: Sequence[Slot], day: str, energies_wh: dict[str, int]) -> None:
        """Issue for these devices, and let it take effect."""
        names = sorted(name for name, energy_wh in energies_wh.items() if energy_wh)
        if not names:
            return
        body = IssueCertificates(self._outbox.market, day, 0)
        payload = IssuePayload(names, sum(energies_wh.values()))
        await self._outbox.send_sound([self._by_issuer(Kind.ISSUE_CERTIFICATES, body, payload)])
        await self._outbox.move(slots, Phase.FINAL)  # nothing moves: it is a barrier

    async def _given_back(
        self, slots: Sequence[Slot], day: str, storages: Sequence[_Owned]
    ) -> dict[str, int]:
        """Return what batteries gave back of energy with certificates."""
        engine = self._outbox.engine
        devices = await engine.values([device_key(one.owner, one.name) for one in storages])
        days = await engine.values([measured_key(one.owner, day) for one in storages])
        starts_s, found = [slot.start_s for slot in slots], {}
        for one, device, measured in zip(storages, devices, days, strict=True):
            if isinstance(device, Device) and isinstance(measured, MeasuredDay):
                register = register_of(one.name, device)
                (seen,) = (each for each in measured.registers if each.register == register)
                found[one.name] = sum(
                    certifiable_output(device, seen, seen.given_wh, starts_s).free_wh
                )
        return found

    async def _retire(self, day: str) -> None:
        """Let every member retire what it holds for what it used."""
        holdings, uses = await self._of_members(day)
        scheme = self._policy.scheme
        await self._outbox.send_sound(
            self._retirement(name, day, [] if scheme.same_slot else [day], None)
            for name, holding in holdings.items()
            if name in uses
            and _can_retire(
                holding, uses[name], scheme.certificate_wh, same_slot=bool(scheme.same_slot)
            )
        )

    async def _order(self, slots: Sequence[Slot], day: str, technology: str) -> bool:
        """Sell what is left to members who need it; tell whether there was anything to order."""
        holdings, uses = await self._of_members(day)
        market, scheme = self._outbox.market, self._policy.scheme
        orders = orders_of(
            holdings, uses, technology=technology, certificate_wh=scheme.certificate_wh
        )
        if not orders:
            return False
        goods = {
            order.place: f"{market}/{technology}/{slots[order.place].start_s}" for order in orders
        }
        # Who cannot pay is refused, and goes without.
        verdicts = await self._outbox.send(
            self._outbox.by(
                order.member,
                Kind.GOODS_ORDER,
                PlaceGoodsOrder(REGISTER, goods[order.place]),
                GoodsOrderPayload(order.side, order.price_micro_per_kwh, order.quantity, 0),
            )
            for order in orders
        )
        await self._outbox.send_sound(
            self._outbox.by_operator(Kind.GOODS_MATCHING, MatchGoods(REGISTER, good, 0))
            for good in goods.values()
        )
        await self._outbox.move(slots, Phase.FINAL)
        placed = [
            (order, goods[order.place])
            for order, verdict in zip(orders, verdicts, strict=True)
            if verdict == Verdict.ACCEPTED
        ]
        await self._note_payments(placed, day)
        await self._take_back([(order.member, good) for order, good in placed])
        return True

    async def _note_payments(self, placed: Sequence[tuple[SlotOrder, str]], day: str) -> None:
        """Note what members paid for certificates: all of a good are sold at one price."""
        engine, certificate_wh = self._outbox.engine, self._policy.scheme.certificate_wh
        left = await engine.values([orders_key(one.member, REGISTER, good) for one, good in placed])
        trades = await engine.values([trades_key(REGISTER, good) for _, good in placed])
        for (order, _), held, traded in zip(placed, left, trades, strict=True):
            if isinstance(traded, GoodsTrades):
                rest = held.orders if isinstance(held, GoodsOrders) else []
                quantity = order.quantity - sum(each.quantity for each in rest)
                cost_nano = traded.price_micro * quantity * certificate_wh
                self.paid_nano[order.member, day] += (
                    cost_nano if order.side == Side.BID else -cost_nano
                )

    async def _take_back(self, ordered: Sequence[tuple[str, str]]) -> None:
        """Take back what is left of orders, given as (member, good)."""
        keys = [orders_key(member, REGISTER, good) for member, good in ordered]
        left = await self._outbox.engine.values(keys)
        await self._outbox.send_sound(
            self._outbox.by(
                member, Kind.GOODS_CANCEL, CancelGoodsOrder(REGISTER, good, order.nonce)
            )
            for (member, good), held in zip(ordered, left, strict=True)
            if isinstance(held, GoodsOrders)
            for order in held.orders
        )

    async def _of_members(self, day: str) -> tuple[dict[str, Holding], dict[str, DailyUse]]:
        """Return what members hold of a day, and what they used on it."""
        names = [member.participant_id for member in self._scenario.members]
        holdings = await self._outbox.engine.values([holding_key(name, day) for name in names])
        uses = await self._outbox.engine.values([use_key(name, day) for name in names])
        return (
            {n: one for n, one in zip(names, holdings, strict=True) if isinstance(one, Holding)},
            {n: one for n, one in zip(names, uses, strict=True) if isinstance(one, DailyUse)},
        )

    async def _charge(self, day: str, storages: Sequence[_Owned]) -> None:
        """Let members retire certificates that are left for what their batteries took."""
        holdings = await self._outbox.engine.values(
            [holding_key(one.owner, day) for one in storages]
        )
        await self._outbox.send_sound(
            self._retirement(one.owner, day, [], one.name)
            for one, holding in zip(storages, holdings, strict=True)
            if isinstance(holding, Holding)
            and any(
                count and taken
                for bundle in holding.bundles
                for count, (taken, _) in zip(bundle.counts, one.seen, strict=True)
            )
        )

    def _retirement(self, owner: str, day: str, used: list[str], storage: str | None) -> Signed:
        payload = RetirePayload([Pick(day, None, [])], used, storage)
        return self._outbox.by(owner, Kind.RETIRE_CERTIFICATES, RetireCertificates(0), payload)

    def _by_issuer(self, kind: Kind, body: Wire, payload: Wire) -> Signed:
        return self._outbox.by(ISSUER, kind, body, payload)


def _can_retire(holding: Holding, use: DailyUse, certificate_wh: int, *, same_slot: bool) -> bool:
    """Tell whether any certificate of a holding fits use that none covers yet."""
    free_wh = [used - retired for used, retired in zip(use.used_wh, use.retired_wh, strict=True)]
    if not same_slot:
        return sum(free_wh) >= certificate_wh
    return any(
        count and wh >= certificate_wh
        for bundle in holding.bundles
        if bundle.locked_by == FREE
        for count, wh in zip(bundle.counts, free_wh, strict=True)
    )
