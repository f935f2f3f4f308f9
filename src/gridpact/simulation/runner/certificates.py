"""Certificates in a trading day: device reports, issuance, retirement and trading.

Batteries take part twice: surplus certificates at noon are retired for charging, and the evening
discharge earns new ones, less storage losses. Any remaining certificates are sold on the order book
to members with uncovered consumption in the same slot.
"""

from collections import Counter
from collections.abc import Sequence
from dataclasses import dataclass, field
from typing import TYPE_CHECKING

import msgspec

from gridpact.core.model import ISSUER, Phase, Quality, Side, Verdict
from gridpact.core.model.certificates import (
    DailyUse,
    Device,
    DeviceTerms,
    Holding,
    Support,
)
from gridpact.core.units import SECONDS_PER_HOUR, ceil_divide
from gridpact.ledger.certificates.devices import STORAGE
from gridpact.ledger.certificates.keys import (
    REGISTER,
    ceilings_key,
    device_key,
    final_slots_key,
    holding_key,
    measured_key,
    use_key,
)
from gridpact.ledger.certificates.transactions import (
    Ceilings,
    DevicePayload,
    OpenZone,
    Pick,
    PremiumPayload,
    RegisterDevice,
    ReportDevice,
    RetireCertificates,
    RetirePayload,
    StateCeilings,
    StatePremium,
)
from gridpact.ledger.goods.books import orders_key, trades_key
from gridpact.ledger.goods.types import (
    CancelGoodsOrder,
    GoodsOrderPayload,
    GoodsOrders,
    GoodsTrades,
    MatchGoods,
    PlaceGoodsOrder,
)
from gridpact.ledger.rules.calendar import calendar_key
from gridpact.ledger.rules.fuel_history import fuel_key
from gridpact.ledger.rules.keys import slot_key
from gridpact.ledger.rules.transactions import BatchPayload, Kind, SlotReading
from gridpact.operations.certificates import build_retirement, plan_issuance
from gridpact.simulation.runner.certificate_orders import SlotOrder, orders_of
from gridpact.simulation.runner.genesis import market_of
from gridpact.simulation.runner.metering import EXPIRY_S, registers_wh
from gridpact.simulation.scenario.price_level import compute_price_scale

if TYPE_CHECKING:
    from gridpact.core.codec import Wire
    from gridpact.core.model import CertificatePolicy, Profiles, Scenario, Slot
    from gridpact.core.quantize import IntArray
    from gridpact.node.client.submitter import TransactionRequest
    from gridpact.operations.duty import Request
    from gridpact.simulation.runner.market_agents import MemberMeter, PhysicalFlows
    from gridpact.simulation.runner.outbox import Outbox


@dataclass(slots=True)
class _MemberDevice:
    """A member's plant or battery, with its readings of the current day."""

    name: str
    owner: str
    row: int
    """Row of the owner among the scenario's members."""
    number: int
    """Index of the device's meter among all meters."""
    terms: DeviceTerms
    seen: list[tuple[int, int]] = field(default_factory=list)
    """(import, export) in Wh for each slot of the day so far."""


@dataclass(frozen=True, slots=True)
class _Values:
    """State values that were fetched from an engine; reading any other key raises KeyError."""

    values: dict[str, Wire | None]

    def get[WireType: Wire](self, key: str, wire_type: type[WireType]) -> WireType | None:
        value = self.values[key]
        return value if isinstance(value, wire_type) else None


class CertificateRun:
    """Signs and submits the certificate transactions of the issuer, devices and members."""

    def __init__(
        self,
        scenario: Scenario,
        profiles: Profiles,
        meters: Sequence[MemberMeter],
        metered_wh: IntArray,
        outbox: Outbox,
        policy: CertificatePolicy,
    ) -> None:
        """Collect the members' plants and batteries."""
        self.paid_nano: Counter[tuple[str, str]] = Counter()
        """Net payments on the certificate order book by (member, day of use); negative for
        sellers."""
        self.has_ceilings = scenario.version > 1
        """Whether the ledger's rules have them; a resumed live market may have earlier ones."""
        self._scenario, self._profiles, self._meters = scenario, profiles, meters
        self._metered_wh, self._outbox, self._policy = metered_wh, outbox, policy
        self._market = market_of(scenario)
        self._devices = [
            device
            for row in range(len(scenario.members))
            for device in self._devices_of(row, [n for n, m in enumerate(meters) if m.row == row])
        ]
        if policy.official_every:
            plants = [plant for plant in self._devices if plant.terms.technology != STORAGE]
            for plant in plants[:: policy.official_every]:
                plant.terms = msgspec.structs.replace(plant.terms, official_go=1)

    def _devices_of(self, row: int, numbers: list[int]) -> list[_MemberDevice]:
        """Return a member's plant and its battery."""
        member = self._scenario.members[row]
        peak_wh = int(self._profiles.plant_wh[row].max(initial=0))
        if not peak_wh or member.technology not in self._policy.scheme.technologies:
            return []
        number = numbers[0]  # If a member has several meters, the first measures only the plant.
        only_connection = member.registers and member.home is None and not member.plant.column
        submetered = self._policy.submetered and len(numbers) == 1 and not only_connection
        power_w = ceil_divide(peak_wh * SECONDS_PER_HOUR, self._scenario.slot_length_s)
        devices = [self._build_device("pv", row, number, submetered=submetered, p_max_w=power_w)]
        battery = member.home.battery if member.home is not None else None
        if submetered and battery is not None and STORAGE in self._policy.scheme.technologies:
            devices.append(
                self._build_device(
                    "battery",
                    row,
                    number,
                    submetered=True,
                    p_max_w=battery.discharge_w,
                    p_min_w=-battery.charge_w,
                    efficiency_ppm=battery.charge_permille * battery.discharge_permille,
                )
            )
        return devices

    def _build_device(
        self,
        what: str,
        row: int,
        number: int,
        *,
        submetered: bool,
        p_max_w: int,
        p_min_w: int = 0,
        efficiency_ppm: int = 0,
    ) -> _MemberDevice:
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
        return _MemberDevice(f"{what}.{row}", member.participant_id, row, number, terms)

    def opening(self) -> list[TransactionRequest]:
        """Sign the transactions that open the certificate zone and register the devices."""
        market = self._scenario.market_id
        zone = OpenZone(market, market, ISSUER, self._policy.scheme, 0)
        return [
            self._outbox.by_operator(Kind.OPEN_ZONE, zone),
            *(
                self._outbox.by(
                    ISSUER,
                    Kind.REGISTER_DEVICE,
                    RegisterDevice(device.name, device.owner, 0),
                    DevicePayload(device.terms),
                )
                for device in self._devices
            ),
        ]

    def premiums(self, day: str) -> list[TransactionRequest]:
        """Sign the premiums that members pay for certified energy from this day on."""
        policy, stated = self._policy, {}
        for row, member in enumerate(self._scenario.members):
            default = 0 if row % policy.premium_every else policy.premium_micro_per_kwh
            own = member.premium_micro_per_kwh
            stated[member.participant_id] = default if own is None else own
        return [
            self._outbox.by(
                name, Kind.CERTIFICATE_PREMIUM, StatePremium(day), PremiumPayload(micro)
            )
            for name, micro in stated.items()
            if micro
        ]

    def begin_day(self) -> None:
        """Forget the devices' readings of the previous day."""
        for device in self._devices:
            device.seen.clear()

    def observe(self, index: int, delivered: PhysicalFlows) -> None:
        """Record the import and export of every device in a slot."""
        for device in self._devices:
            row = device.row
            charged_wh, discharged_wh = delivered.charged_wh[row], delivered.discharged_wh[row]
            if device.terms.technology == STORAGE:
                device.seen.append((charged_wh, discharged_wh))
            elif device.terms.submetered:
                used_wh = delivered.load_wh[row] + charged_wh - discharged_wh
                column = self._profiles.history + index
                # Behind connection registers, only the plant's own meter measures its full output.
                used_wh += int(self._profiles.plant_wh[row, column])
                used_wh -= int(self._profiles.pv_wh[row, column])
                device.seen.append((0, max(0, delivered.net_wh[row] + used_wh)))
            else:
                member, net_wh = (
                    self._scenario.members[row],
                    int(self._metered_wh[device.number, index]),
                )
                device.seen.append(registers_wh(member, self._profiles, row, index, net_wh))

    def readings(self, first: int) -> list[TransactionRequest]:
        """Sign the day's reports of submetered devices, due before their slots are final."""
        start_s = self._profiles.slots[first].start_s
        return [
            self._outbox.by(
                device.terms.meter,
                Kind.DEVICE_READINGS,
                ReportDevice(self._outbox.market, start_s, device.owner, device.name),
                BatchPayload(
                    1, [SlotReading(Quality.MEASURED, *energies) for energies in device.seen]
                ),
                expiry_s=start_s + EXPIRY_S,
            )
            for device in self._devices
            if device.terms.submetered
        ]

    def ceilings(self, first: int, end: int, day: str) -> list[TransactionRequest]:
        """Sign the generation of each plant whose meter also counts the output of storage.

        A real issuer knows only when it is night, but a simulation knows the generation itself.
        """
        profiles, body = self._profiles, StateCeilings(self._outbox.market, day, 0)
        requests = []
        meters = Counter(meter.row for meter in self._meters)
        for device in self._devices if self.has_ceilings else ():
            home = self._scenario.members[device.row].home
            shares_meter = meters[device.row] == 1 and not device.terms.submetered
            if shares_meter and home and (home.battery or home.vehicles):
                plant_wh = profiles.plant_wh[device.row, profiles.history :][first:end].tolist()
                ceilings = Ceilings(device.owner, profiles.slots[first].start_s, plant_wh)
                requests.append(self._outbox.by(ISSUER, Kind.CERTIFICATE_CEILINGS, body, ceilings))
        return requests

    async def of_day(self, slots: Sequence[Slot], day: str) -> None:
        """Issue, retire and trade certificates once all slots of a day are final."""
        plants = [
            device
            for device in self._devices
            if device.terms.technology != STORAGE and not device.terms.official_go
        ]
        await self._issue(slots, day, plants)
        await self._retire(day)
        storages = [device for device in self._devices if device.terms.technology == STORAGE]
        if storages:
            await self._charge(day, storages)
            await self._issue(slots, day, storages)
            await self._retire(day)
        if self._policy.scheme.same_slot:
            for technology in sorted({device.terms.technology for device in plants}):
                if await self._order(slots, day, technology):
                    await self._retire(day)

    async def _issue(self, slots: Sequence[Slot], day: str, devices: list[_MemberDevice]) -> None:
        """Issue certificates for these devices and apply the issuance at a barrier."""
        name = self._outbox.market
        records = [device_key(device.owner, device.name) for device in devices]
        keys = [
            *records,
            *(measured_key(device.owner, day) for device in devices),
            *(ceilings_key(device.owner, name, day) for device in devices),
            *(fuel_key(device.owner) for device in devices),
            *(slot_key(name, slot.start_s) for slot in slots),
            final_slots_key(day),
            calendar_key(name),
        ]
        state = _Values(dict(zip(keys, await self._outbox.engine.values(keys), strict=True)))
        registered = {
            device.name: (device.owner, record)
            for device, key in zip(devices, records, strict=True)
            if (record := state.get(key, Device)) is not None
        }
        if requests := plan_issuance(state, self._market, name, day, registered):
            await self._outbox.submit_checked(
                self._sign_request(ISSUER, request) for request in requests
            )
            # The slots are already final; this only triggers a barrier.
            await self._outbox.move(slots, Phase.FINAL)

    async def _retire(self, day: str) -> None:
        """Retire each member's certificates against its consumption."""
        holdings, uses = await self._read_members(day)
        await self._outbox.submit_checked(
            self._sign_request(name, request)
            for name, holding in holdings.items()
            if name in uses
            for request in build_retirement(self._policy.scheme, day, holding, {day: uses[name]})
        )

    async def _order(self, slots: Sequence[Slot], day: str, technology: str) -> bool:
        """Trade the remaining certificates, and return whether any order was submitted."""
        holdings, uses = await self._read_members(day)
        market, scheme = self._outbox.market, self._policy.scheme
        orders = orders_of(
            holdings, uses, technology=technology, certificate_wh=scheme.certificate_wh
        )
        if not orders:
            return False
        goods = {
            order.place: f"{market}/{technology}/{slots[order.place].start_s}" for order in orders
        }
        scale = compute_price_scale(self._scenario.tariff, self._scenario.version)
        # A bid that its member cannot fund is rejected, and that consumption stays uncovered.
        verdicts = await self._outbox.send(
            self._outbox.by(
                order.member,
                Kind.GOODS_ORDER,
                PlaceGoodsOrder(REGISTER, goods[order.place]),
                GoodsOrderPayload(order.side, order.compute_price(scale), order.quantity, 0),
            )
            for order in orders
        )
        await self._outbox.submit_checked(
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
        await self._cancel_orders([(order.member, good) for order, good in placed])
        return True

    async def _note_payments(self, placed: Sequence[tuple[SlotOrder, str]], day: str) -> None:
        """Record the members' payments; each instrument clears at a uniform price."""
        engine, certificate_wh = self._outbox.engine, self._policy.scheme.certificate_wh
        remaining = await engine.values(
            [orders_key(entry.member, REGISTER, good) for entry, good in placed]
        )
        trades = await engine.values([trades_key(REGISTER, good) for _, good in placed])
        for (order, _), book, clearing in zip(placed, remaining, trades, strict=True):
            if isinstance(clearing, GoodsTrades):
                open_orders = book.orders if isinstance(book, GoodsOrders) else []
                quantity = order.quantity - sum(open_order.quantity for open_order in open_orders)
                cost_nano = clearing.price_micro * quantity * certificate_wh
                self.paid_nano[order.member, day] += (
                    cost_nano if order.side == Side.BID else -cost_nano
                )

    async def _cancel_orders(self, ordered: Sequence[tuple[str, str]]) -> None:
        """Cancel the unfilled orders of the given (member, instrument) pairs."""
        keys = [orders_key(member, REGISTER, good) for member, good in ordered]
        remaining = await self._outbox.engine.values(keys)
        await self._outbox.submit_checked(
            self._outbox.by(
                member, Kind.GOODS_CANCEL, CancelGoodsOrder(REGISTER, good, order.nonce)
            )
            for (member, good), book in zip(ordered, remaining, strict=True)
            if isinstance(book, GoodsOrders)
            for order in book.orders
        )

    async def _read_members(self, day: str) -> tuple[dict[str, Holding], dict[str, DailyUse]]:
        """Return the members' certificate holdings and consumption for a day."""
        names = [member.participant_id for member in self._scenario.members]
        holdings = await self._outbox.engine.values([holding_key(name, day) for name in names])
        uses = await self._outbox.engine.values([use_key(name, day) for name in names])
        return (
            {
                n: value
                for n, value in zip(names, holdings, strict=True)
                if isinstance(value, Holding)
            },
            {n: value for n, value in zip(names, uses, strict=True) if isinstance(value, DailyUse)},
        )

    async def _charge(self, day: str, storages: Sequence[_MemberDevice]) -> None:
        """Retire the members' remaining certificates against the charging of their batteries."""
        holdings = await self._outbox.engine.values(
            [holding_key(storage.owner, day) for storage in storages]
        )
        await self._outbox.submit_checked(
            self._outbox.by(
                storage.owner,
                Kind.RETIRE_CERTIFICATES,
                RetireCertificates(0),
                RetirePayload([Pick(day, None, [])], [], storage.name),
            )
            for storage, holding in zip(storages, holdings, strict=True)
            if isinstance(holding, Holding)
            and any(
                count and charged_wh
                for bundle in holding.bundles
                for count, (charged_wh, _) in zip(bundle.counts, storage.seen, strict=True)
            )
        )

    def _sign_request(self, sender: str, request: Request) -> TransactionRequest:
        return self._outbox.by(sender, request.kind, request.body, request.payload)
