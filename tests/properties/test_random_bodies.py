"""Transactions with random, schema-valid content never halt a real market or break its balances."""

from functools import cache
from random import Random

from msgspec import inspect
from msgspec.structs import replace
from tests.support.bargain_harness import RULES as BARGAIN_RULES
from tests.support.governance import WEEK_S, changes, read
from tests.support.ledger_harness import (
    DAY,
    LENGTH_S,
    MARKET,
    METERING,
    OPERATOR,
    PRICES,
    SLOT,
    TARIFF,
    WAY,
)
from tests.support.searches import seeds
from tests.support.timetables import TERMS, TIMETABLE, TimedBench

from gridpact.core.codec import CodecError, decode, encode
from gridpact.core.model import AccountMode, BillLine, Phase, Role, Side, Verdict
from gridpact.ledger.app.transaction_types import KINDS, LEAVES
from gridpact.ledger.days.balance import find_billing_violations
from gridpact.ledger.days.types import BillDay, Membership, Participation, SetMembership
from gridpact.ledger.governance.types import Enact, RoleChange, list_proposals
from gridpact.ledger.orderbook.rules import book_market
from gridpact.ledger.rules.genesis import PAPER_SCORING, Market
from gridpact.ledger.rules.terms import ReadingSource
from gridpact.ledger.rules.transactions import Barrier, Kind
from gridpact.markets.bilateral.acceptance import Acceptance, OfferedEnergy
from gridpact.markets.bilateral.offers import ContractOffer
from gridpact.markets.bilateral.rules import bilateral_market
from gridpact.markets.bilateral.terms import ContractBody
from gridpact.markets.blocks.terms import block_market
from gridpact.markets.requests.rules import request_market
from gridpact.markets.sharing.rules import MIDDLE, SharingKey, SharingRules

MEMBERS, SLOTS = ("ada", "ben", "sun"), 2
MARKETS = (
    book_market(MARKET, LENGTH_S),
    replace(bilateral_market(MARKET, LENGTH_S), scores=PAPER_SCORING),
    request_market(MARKET, LENGTH_S),
    block_market(MARKET, LENGTH_S),
    Market(MARKET, LENGTH_S, "microgrid", BARGAIN_RULES),
    Market(MARKET, LENGTH_S, "sharing", SharingRules(SharingKey(1), MIDDLE, [], [])),
)
OLDER_KINDS = """DAY_TARIFF TARIFF PHASE ORDER REQUEST SUPPLY_OFFER SLOT_QUOTES CANCEL READING
READING_BATCH MEMBERSHIP DAY_ENERGY SETTLE_DAY END_DAY ISSUE_DOCUMENTS MEMBER_KEY CLOSE_ACCOUNT
REGISTER_PARTICIPANT REGISTER_METER DEPOSIT PAYOUT""".split()  # noqa: SIM905
"""Kinds of earlier rules that behave differently in a real market."""
DRAWN_KINDS = [Kind(kind) for kind, rule in KINDS.items() if rule.since >= 6]
DRAWN_KINDS += [Kind[name] for name in OLDER_KINDS]
DRAWN_KINDS.remove(Kind.FREEZE)  # it ends the chain, so it is sent last
VALIDATOR = "val-1"
ODD_DAYS = ("2026-13-45", "2023-02-30", "0000-00-00", "0001-01-01", "1969-12-31", "9999-12-31")
SPARE_KEY = "spare"
"""Every drawn key is this party's, so that the test can sign after a replacement."""


class RandomBench(TimedBench):
    """A real market that executes any transaction, and checks that the state can be read back."""

    def __init__(self, seed):
        self.rng = rng = Random(seed)
        market = MARKETS[seed % len(MARKETS)]
        timetable = replace(TIMETABLE, day_ahead=int(market.mechanism == "blocks"))
        terms = replace(
            TERMS,
            timetable=rng.choice([None, timetable]),
            own_supplier=rng.randrange(2),
            readings=rng.choice(list(ReadingSource)),
        )
        super().__init__(market, terms)

    def write(self, sender, kind, body, payload=None, **_):
        party = self.party(sender)
        key_of = sender if party.public_key == self.keys.pair(sender)[0] else SPARE_KEY
        return self.sign(sender, kind, body, payload, nonce=party.nonce + 1, key_of=key_of)

    def send(self, transaction):
        result = self.decide(transaction, time_s=self.now_s)
        for key, entry in result.changes.items():
            if entry is not None:  # a restart and a snapshot decode every entry
                decode(LEAVES[key.partition("/")[0]].wire_type, entry.encoded)
        for document in result.documents:
            decode(BillLine, document.data)
        assert find_billing_violations(self.application.state, result.changes) == []
        return result.receipts[0].verdict

    def send_barrier(self):
        barrier = self.write(OPERATOR, Kind.BARRIER, Barrier(self.application.phase + 1))
        assert self.send(barrier) == Verdict.ACCEPTED

    def send_random(self, count):
        for kind in self.rng.sample(DRAWN_KINDS, count):
            self.send_drawn(kind)
        self.send_barrier()

    def send_drawn(self, kind):
        rule, self.member = KINDS[kind], self.rng.choice(MEMBERS)
        parties = (OPERATOR, PRICES, METERING, self.member, f"{self.member}.meter")
        senders = [party for party in parties if self.party(party).roles & rule.roles]
        try:
            body, payload = (
                wire and decode(wire, encode(self.draw(describe(wire), "")))
                for wire in (rule.body, rule.payload)
            )
        except CodecError, ValueError:
            return  # a check across fields rejects the value before execution
        if kind == Kind.PROPOSE:
            self.propose(body)
        else:
            self.send(self.write(self.rng.choice(senders or [VALIDATOR]), kind, body, payload))

    def propose(self, body):
        """Propose and enact each kind of change alone, as one invalid part would hide the rest."""
        for name in ("terms", "roles", "keys", "admit", "remove"):
            part = changes(**{name: getattr(body.changes, name)})
            self.enact(replace(body, changes=part))
        # Another party may have taken over, but this test sends the barriers as the operator.
        if not self.party(OPERATOR).roles & Role.OPERATOR:
            grant = RoleChange(OPERATOR, int(Role.OPERATOR), 1)
            self.enact(replace(body, changes=changes(roles=[grant])))

    def enact(self, body):
        if self.send(self.write(VALIDATOR, Kind.PROPOSE, body)) == Verdict.ACCEPTED:
            number = list_proposals(read(self))[-1].number
            self.send(self.write(VALIDATOR, Kind.ENACT, Enact(number, body.changes)))

    def draw(self, info, name):
        """Return a value of a type; most values suit the field's name, and the rest are extreme."""
        rng = self.rng
        if isinstance(info, inspect.StructType):
            return info.cls(*(self.draw(field.type, field.name) for field in info.fields))
        if isinstance(info, inspect.ListType):
            length = max(info.min_length or 0, rng.choice([0, 1, 1, 1, SLOTS, SLOTS, 3]))
            return [self.draw(info.item_type, name) for _ in range(length)]
        if isinstance(info, inspect.VarTupleType):
            length = rng.randint(info.min_length or 0, 2)
            return tuple(self.draw(info.item_type, name) for _ in range(length))
        if isinstance(info, inspect.UnionType):
            return self.draw(rng.choice(info.types), name)
        if isinstance(info, inspect.EnumType | inspect.LiteralType):
            return rng.choice(getattr(info, "values", None) or list(info.cls))
        if isinstance(info, inspect.BytesType):
            return self.keys.pair(SPARE_KEY)[0]
        if isinstance(info, inspect.StrType):
            return self.draw_text(name)
        return self.draw_number(info, name) if isinstance(info, inspect.IntType) else None

    def draw_text(self, name):
        member = self.member
        usual, odd = {
            "market": ([MARKET], ["nowhere"]),
            "billing_day": ([DAY, "2023-11-15"], ["today", "20231114", *ODD_DAYS]),
            "period": (["2023-11", "2023-12"], [DAY]),
            "meter": ([f"{member}.meter", f"{member}.point"], ["ada.point"]),
            "point": ([f"{member}.point"], ["ada.point"]),
            "reporter": ([METERING], [member]),
        }.get(name, ([member], [*MEMBERS, OPERATOR, MARKET, "eve"]))
        if name in {"day", "first_day", "last_day"}:
            usual, odd = [DAY, DAY, "2023-11-13", "2023-11-15"], ODD_DAYS
        return self.rng.choice(odd if self.rng.random() < 0.2 else usual)

    def draw_number(self, info, name):
        usual = {
            "number": [self.application.phase + 1],
            "version": [1 + self.application.phase],
            "since_s": [0],
            "expires_s": [self.now_s + WEEK_S],
            "until_s": [2**40],
            "last_length_s": [LENGTH_S],
            "retail_micro_per_kwh": [300_000],
            "feed_in_micro_per_kwh": [80_000, -80_000],
            "network_fee_micro_per_kwh": [20_000],
        }.get(name, [0, 1, SLOTS])
        if name.endswith("start_s"):
            usual = [SLOT, SLOT, SLOT + LENGTH_S, SLOT + SLOTS * LENGTH_S]
        elif name.endswith("_wh"):
            usual = [0, 1, self.rng.randrange(5_000), info.le]
        elif name.startswith(("price", "paid", "limit")):
            usual = [180_000]
        value = self.rng.choice([info.ge, info.le] if self.rng.random() < 0.1 else usual)
        return min(max(value, info.ge), info.le)

    def trade(self):
        """Make a trade where the market takes plain orders or binding offers."""
        self.send(self.offer("sun", 100_000, 2_000))
        self.send(self.bid("ada", 160_000, 2_000))
        offer = ContractOffer(MARKET, SLOT, SLOTS, Side.OFFER, 130_000, 2_000)
        self.send(self.write("sun", Kind.BINDING_OFFER, offer, OfferedEnergy([2_000, 0], [])))
        acceptance = Acceptance("sun", self.party("sun").nonce, 130_000, [2_000])
        self.send(self.write("ada", Kind.ACCEPT_OFFER, ContractBody(MARKET, SLOT, 0), acceptance))

    def advance(self, phase):
        """Send a phase for every slot of the first day, and readings once they are delivered."""
        if plan := self.plan():
            self.now_s = max(self.now_s, plan.compute_due_s(phase, plan.starts[-1]))
        self.send(self.phase(phase, slots=SLOTS))
        for member in MEMBERS if phase == Phase.DELIVERED else ():
            net_wh = self.rng.choices([-3_000, 5_000, 1 - 2**31, 2**31 - 1], [4, 4, 1, 1], k=SLOTS)
            self.send(self.batch(member, net_wh))


describe = cache(inspect.type_info)


@seeds(24, 240)
def test_execution_never_raises_and_keeps_the_balances(seed):
    bench = RandomBench(seed)
    for member in MEMBERS:
        bench.send(bench.register(member, AccountMode.POSTPAID))
        bench.send(bench.meter(member, reporter=METERING))
        membership = Membership([Participation(f"{member}.point", 0, 2**40, 100, 0)], [], [])
        bench.send(
            bench.write(OPERATOR, Kind.MEMBERSHIP, SetMembership(MARKET, member, 0), membership)
        )
    bench.send(bench.tariff(TARIFF, slots=SLOTS))
    bench.send_barrier()
    bench.send_random(3)
    bench.advance(Phase.OPEN)
    bench.trade()
    for phase in WAY:
        bench.send_random(10)
        bench.advance(phase)
    for period in ("2023-11", "2023-12", "2024-01"):
        bench.send(bench.write(OPERATOR, Kind.BILL_DAY, BillDay(MARKET, DAY, period, 0)))
        bench.send_random(10)
    bench.send_drawn(Kind.FREEZE)
