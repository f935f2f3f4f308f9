"""What a transaction is told: accepted, or the first reason why not.

Reasons are tried in the order of their numbers, so a transaction with several faults always gets
the same one. The numbers are on the ledger in receipts and never change their meaning.
"""

from __future__ import annotations

from enum import IntEnum


class Verdict(IntEnum):
    """The outcome of one transaction, by documented precedence."""

    ACCEPTED = 0
    """The rules allow it; its effects are in the state."""

    # 1-19: judged from the envelope. Such a transaction uses nothing, not even its nonce. No honest
    # replica votes for it; it is in a block only when an earlier one in the same block changed its
    # sender's key.
    OVERSIZED = 1
    """Envelope or payload is above the size cap of the genesis file."""
    MALFORMED_ENVELOPE = 2
    """Not the canonical bytes of an envelope."""
    UNKNOWN_VERSION = 3
    """The envelope's version, or that of rules to come, is not one this software speaks."""
    UNKNOWN_KIND = 4
    """No handler has this kind tag."""
    MALFORMED_BODY = 5
    """The public part is not canonical for its kind."""
    PAYLOAD_MISMATCH = 6
    """A payload is missing, superfluous, or does not have the hash that the envelope names."""
    UNKNOWN_SENDER = 7
    """No registered party has this id."""
    BAD_SIGNATURE = 8
    """The signature is not by the sender's current key over this chain's digest."""
    NONCE_USED = 9
    """The sender has already used this nonce: a replay."""
    NONCE_AHEAD = 10
    """A smaller nonce of the sender is still missing."""
    MEMPOOL_FULL = 11
    """Too many transactions wait, in all or from this sender; try again after the next block."""

    # 20 and above: judged by the rules. The nonce is used, nothing else changes.
    EXPIRED = 20
    """Gates of slots after the expiry slot are already closed."""
    MALFORMED_PAYLOAD = 21
    """The payload has the right hash but is not canonical for its kind."""
    ROLE_MISSING = 22
    """The sender does not hold the role that this kind asks for."""
    UNKNOWN_MARKET = 23
    UNKNOWN_SLOT = 24
    """The slot was never opened."""
    UNKNOWN_PARTY = 25
    """A party, meter or participant named in the transaction is not registered, or the sender has
    no account."""
    ALREADY_REGISTERED = 26
    PHASE_NUMBER_WRONG = 27
    """Phase numbers have no gaps: the next one is one above the last."""
    RANGE_WRONG = 28
    """The range of slots is empty, too long or ends beyond 64 bits of time. On chains with a
    genesis file of version 3 it must also be aligned to the market's slot length."""
    PHASE_STEP_WRONG = 29
    """A slot in the range is not in the phase just before the requested one."""
    TOO_EARLY = 30
    """Validators may move a phase only after the stated delay."""
    ALREADY_ENDORSED = 31
    READINGS_MISSING = 32
    """A meter that was active when the slot opened has not reported; nothing counts as zero."""
    TARIFF_MISSING = 33
    """A slot cannot open before the price authority has set its tariff."""
    TARIFF_WRONG = 34
    """Feed-in plus network fee must be below retail, and an open slot's tariff is fixed."""
    GATE_CLOSED = 35
    """Orders of this slot can no longer be sent or cancelled."""
    NOT_DELIVERED = 36
    """A reading for a slot that has not been delivered yet."""
    PRICE_OUT_OF_BAND = 37
    """Price and limit must lie between feed-in and retail of the slot."""
    LIMIT_WRONG = 38
    """A bid's limit is at least its price, an offer's at most."""
    TOO_MANY_ORDERS = 39
    """The sender's cap of open orders in this slot is reached."""
    UNKNOWN_ORDER = 40
    INSUFFICIENT_FUNDS = 41
    """The account would go below its limit."""
    METER_MISSING = 42
    """The sender has no meter that was active when the slot opened."""
    METER_FOREIGN = 43
    """The sender may not report for this meter, or the owner has no such meter."""
    VERSION_STALE = 44
    """This sender has already reported this version or a later one."""
    READING_CLOSED = 45
    """The slot is final, or its carbon is allotted: corrections are over."""
    OVERFLOW = 46
    """A balance would leave the signed 64-bit range."""
    SEALING_WRONG = 47
    """The market takes sealed orders and this one is open, or the reverse."""
    UNKNOWN_SEAL = 48
    """The sender has no sealed order of this nonce in the slot."""
    SEAL_BROKEN = 49
    """What is revealed is not what was sealed."""
    NOT_REVEALING = 50
    """Orders are revealed between gate closure and the phase `revealed`."""
    NOT_CLEARED = 51
    """Trades are curtailed between clearing and delivery."""
    UNKNOWN_TRADE = 52
    CURTAILMENT_WRONG = 53
    """More than the trade's energy, or a trade that was curtailed already."""
    ACCOUNT_IN_USE = 54
    """The account owes money, or orders, contracts or readings of it are not final, or a trace
    that names it is open."""

    MECHANISM_WRONG = 55
    """An order in a market of bargains, or a bid in one of orders."""
    WINDOW_WRONG = 56
    """The bid's lists do not have one number for each slot of its window."""
    BID_WRONG = 57
    """A number of the bid is absurd, dearer than the market allows, or fits no other."""
    NOT_CLEARING = 58
    """Clearings are proposed between gate closure and the phase `cleared`, and of bids."""
    LEFT_OUT_WRONG = 59
    """Whom a clearing leaves out did not bid, is not in order, or everybody is."""

    # 60 + n: what `markets.microgrid.exact` says of a certificate with its verdict n.
    CLEARING_BIDS_WRONG = 61
    """Together the bids are too large to be checked, or all weights are zero."""
    CLEARING_SHAPE_WRONG = 62
    """Counts differ from those of the bids, or packed numbers are not canonical."""
    CLEARING_OVERFLOW = 63
    CLEARING_LIMIT_BROKEN = 64
    CLEARING_GREEN_UNBALANCED = 65
    CLEARING_POWER_UNBALANCED = 66
    CLEARING_STORAGE_WRONG = 67
    CLEARING_TRADE_UNBALANCED = 68
    CLEARING_COST_WRONG = 69
    CLEARING_GAP_TOO_WIDE = 70
    """The duals do not prove that the plan is within the market's gap of the best."""
    CLEARING_ALONE_LIMIT_BROKEN = 71
    CLEARING_ALONE_GREEN_UNBALANCED = 72
    CLEARING_ALONE_POWER_UNBALANCED = 73
    CLEARING_ALONE_STORAGE_WRONG = 74
    CLEARING_ALONE_COST_WRONG = 75
    CLEARING_ALONE_GAP_TOO_WIDE = 76
    """What a microgrid could do without trade is not proved to be its best."""
    CLEARING_SURPLUS_NEGATIVE = 77
    CLEARING_TRADE_WITHOUT_SURPLUS = 78
    CLEARING_TRANSFERS_WRONG = 79
    CLEARING_FIRST_TRANSFERS_WRONG = 80
    DEPOSIT_SHORT = 90
    """A microgrid's deposit does not cover what the clearing may cost it."""

    CARBON_UNRULED = 91
    """The genesis file has no carbon rules for this market."""
    NOT_SETTLED = 92
    """Carbon is allotted to slots that are settled and not yet final."""
    CARBON_ALLOTTED = 93
    """A slot in the range has its carbon already."""
    CARBON_MEMBERS_WRONG = 94
    """Not each member metered in these slots has sent its part of them, or somebody else has."""
    CARBON_ENERGY_WRONG = 95
    """A member's energy is not what its meters saw, or a slot's does not add up."""
    CARBON_UNBALANCED = 96
    """What is emitted and imported is not what is used, lost, stored and exported."""
    CARBON_WITHOUT_ENERGY = 97
    """Carbon where no energy is."""
    CARBON_STORE_SHORT = 98
    """A storage would give back more carbon than it holds."""

    # 100 and above: traces that are handed out.
    TRACE_TERMS_WRONG = 100
    """A name twice or reserved, the grid company as its own provider, or a deadline that has
    passed, is no slot start or does not come after the other."""
    TRACE_ROLE_MISSING = 101
    """Who is named as a provider or a substation does not hold that role."""
    PROVIDER_BLACKLISTED = 102
    """A provider named has given too many wrong results and is not back yet."""
    UNKNOWN_TRACE_JOB = 103
    """No such job is open, or it was requested after the last barrier."""
    TRACE_STATE_WRONG = 104
    """The job does not wait for this."""
    NOT_ASKED = 105
    """The job does not wait for this sender's."""
    ALREADY_SENT = 106
    """The job has this from the sender; what was sent first counts."""
    JUDGEMENT_WRONG = 107
    """Names a run that has no result, or says something a second time."""
    JUDGEMENT_SHORT = 108
    """Does not say enough to decide the next step."""
    SHARES_WRONG = 109
    """Not one share for each substation."""
    SLOTS_OVERLAP = 110
    """A slot of the range would overlap another one of its market."""
    RULES_VERSION_WRONG = 111
    """Versions of the rules are raised one by one."""

    # 112 and above: ballots.
    NO_ELECTION = 112
    """By the genesis file, members do not elect who decides."""
    TOO_MANY_NAMED = 113
    """The ballot names more validators than the chain has."""
    NAMED_TWICE = 114
    """The ballot names a validator twice."""
    NOT_A_VALIDATOR = 115
    """The ballot names a party that is not among the validators of the genesis file."""

    # 120 to 139: certificates.
    ZONE_WRONG = 120
    """The chain certifies another market already, or who is to issue is no issuer."""
    UNKNOWN_ZONE = 121
    ISSUER_FOREIGN = 122
    """Another party issues certificates in this zone."""
    DEVICE_WRONG = 123
    """Its technology gets no certificates in this zone, its numbers do not fit, or its registers
    count for another device."""
    UNKNOWN_DEVICE = 124
    DAY_NOT_FINAL = 125
    """No slot of the day has become final since the zone was opened."""
    OFFICIAL_CERTIFICATE = 126
    """The energy has official certificates elsewhere."""
    ALREADY_CERTIFIED = 127
    """All that was metered has its certificates."""
    BEYOND_METERED = 128
    """The issuer signs for more or less than what meters saw and no certificate covers."""
    CERTIFICATES_NOT_HELD = 129
    """The sender holds fewer: others own them, or they are retired or withdrawn."""
    CERTIFICATES_LOCKED = 130
    CERTIFICATES_EXPIRED = 131
    TRANSFERS_EXHAUSTED = 132
    """The scheme allows no further change of owner."""
    USE_MISSING = 133
    """The sender used less in these slots than is to be retired for them."""
    CORRECTION_LATE = 134
    """The time in which readings of final slots can be corrected is over."""
    NOT_EXPIRED = 135
    """Certificates of that day are valid, or there are none."""

    PREMIUM_LATE = 137
    """The gate of a slot of that day, or of a later one, is closed."""
    BEYOND_CAPACITY = 138
    """The energy is more than a device of its capacity can give, so a reading must be wrong."""

    # 140 and above: allowances, and goods on their order book.
    UNKNOWN_GOOD = 140
    """There is no such good, or scheme of allowances."""
    UNKNOWN_CYCLE = 141
    """The scheme's last carbon cycle has another number, or its next one where one is opened."""
    CYCLE_STATE_WRONG = 142
    """The cycle does not wait for this: it runs, or it is closed."""
    EMISSIONS_UNVERIFIED = 143
    """Allowances are surrendered for verified emissions only."""
    SCHEME_WRONG = 144
    """Another size of a scheme's allowances, emissions stated where they are traced, or traced ones
    where no market has carbon rules."""
    CYCLE_DAYS_WRONG = 145
    """A cycle ends before it begins, or begins before the last one has ended."""
    DAYS_NOT_FINAL = 146
    """A slot of these days is not final, or their last day is still to come."""
    ALLOCATION_WRONG = 147
    """Members' parts do not sum to the budget, nobody would get any, or the rate or the reference
    days do not fit the basis."""
    EMISSIONS_MISSING = 148
    """Emissions of a member who was allocated allowances are not stated."""
    HOLDING_SHORT = 149
    """The sender does not have so many that are free."""
    SURRENDER_TOO_MUCH = 150
    """More than is due."""
    OTHER_SIDE = 151
    """The sender has open orders on the other side of this good's book."""

    # 160 and above: contracts that two members sign.
    CONTRACT_PARTIES_WRONG = 160
    """The sender is neither seller nor buyer, or is both."""
    CONTRACT_EMPTY = 161
    """Nothing is to be delivered in the first slot of the contract."""
    COUNTERSIGNATURE_WRONG = 162
    """The signature of the other side is not over these terms, or not by its current key."""
    CONTRACT_KNOWN = 163
    """These terms have been on the ledger; the same once more need another number."""
    UNKNOWN_CONTRACT = 164
    """No contract with these terms is in force."""
    BEYOND_DEVICES = 165
    """More than the registered devices of a side can give, or take, in a slot."""

    # 170 and above: taking part in decisions.
    PARTICIPATION_UNCOUNTED = 170
    """By the genesis file, taking part does not count in this market."""
    ROUND_WRONG = 171
    """Not the last settlement round that has ended."""
    PARTICIPATION_KNOWN = 172
    """Who took part in the last decision of this round is there already."""
    ACKNOWLEDGER_WRONG = 173
    """Names the leader, a party that could not vote, or somebody twice or out of order."""
    QUORUM_WRONG = 174
    """With the leader these could not decide, or a part of them was enough without it."""
    ACKNOWLEDGEMENT_FORGED = 175
    """A signature is not by the named party's current key over this chain, market, round and
    leader, or the leader's not over these names."""

    # 180 to 189: requests, and the offers that answer them.
    ENERGY_MISSING = 180
    """A request or an offer of nothing."""
    NOT_CALLED = 181
    """Offers are taken between the gate of a slot's requests and its clearing, if there are any."""
    OWN_REQUEST = 182
    """Who requests energy at a gate offers none there."""

    # 196 to 203: orders of a day whose slots clear together.
    SLOTS_APART = 196
    """A slot of the order is not there or not open, or does not clear together with its first."""
    PARENT_MISSING = 197
    """The block names a parent that is no block of the sender in this day."""
    ACCEPTED_WRONG = 198
    """A proposal names a block that is not there, twice or out of order, or begins it too late."""
    PARENT_LEFT_OUT = 199
    """A proposal accepts a block without its parent."""
    BLOCK_UNSERVED = 200
    """Members do not offer, or want, as much as the blocks of a proposal trade in a slot."""
    BLOCK_AT_A_LOSS = 201
    """At no prices at which the slots balance would every block of a proposal gain."""

    # 205 to 212: paths of traded energy.
    ROUTES_WRONG = 205
    """Branches or members that are not each once and in order."""
    ROUTES_MISSING = 206
    """Nobody has said over which branches the energy of this market can go."""
    PATHS_KNOWN = 207
    """The hash of this slot's paths is there already."""
    PATHS_WRONG = 208
    """The paths of the slot's trades have another hash."""

    # 213 to 225: other chains whose blocks are anchored here.
    UNKNOWN_CHAIN = 213
    """No chain with this genesis is registered."""
    ANCHORER_FOREIGN = 214
    """Another party anchors this chain."""
    CHAIN_FORKED = 215
    """The chain has had two records at one height, so no more of it is anchored."""
    ANCHOR_KNOWN = 216
    """The block is anchored, by itself or with those after it."""
    ANCHOR_CONFLICTS = 217
    """Another record is anchored at the same height, or is the last one before these blocks."""
    ANCHOR_OUT_OF_ORDER = 218
    """The blocks do not begin after the last anchored one."""
    ANCHOR_INCOMPLETE = 219
    """Not one record hash for each block, or the last is not the anchored one."""
    DECISION_UNPROVED = 220
    """Nothing shows that the chain's validators decided on this record, or that its anchorer signed
    for it."""
    FORK_MISSING = 221
    """The record does not contradict an anchored one."""
    CHAIN_KNOWN = 222
    """A chain with this genesis is registered, or it is this one."""
    CHAIN_VALIDATORS_WRONG = 223
    """Not each once and by name, or of an engine whose decisions have no proof."""
    DEPOSIT_BOUND = 224
    """There is no deposit, or no whole day of market time has passed since it was asked back."""

    # 225 to 230: communities that settle whole days.
    MEMBERSHIP_WRONG = 225
    """With it, a metering point would take part twice at a time, or shares exceed the whole."""
    DAY_ENDED = 226
    """The day takes no energies and no settlement any more."""
    BILL_ISSUED = 227
    """A bill of this period is issued: what changes belongs on one of a later period."""
    NUMBER_WRONG = 228
    """The documents are not numbered from the next free number on."""
    TOTAL_WRONG = 229
    """The documents do not sum to the bill that they are of."""
    KEY_FOREIGN = 230
    """The member has a meter or another role: its key is no matter of the community."""
    DAY_UNBALANCED = 231
    """A metering point's readings are reported for a member that did not hold it (from rules 6)."""

    # 193 to 195: from whom members would rather buy.
    PREFERENCE_FOREIGN = 193
    """Members state their own preference; the operator anybody's."""
    AREA_FOREIGN = 194
    """Only the operator says in which area a member is."""


FIRST_RULE_VERDICT = Verdict.EXPIRED
"""From here on a refused transaction has used its nonce."""


def uses_nonce(verdict: Verdict) -> bool:
    """Whether a transaction with this verdict has used its nonce."""
    return verdict == Verdict.ACCEPTED or verdict >= FIRST_RULE_VERDICT
