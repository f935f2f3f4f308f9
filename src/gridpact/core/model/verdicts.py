"""Result codes of transactions: accepted, or the first reason for rejection.

Checks run in the order of the codes, so a transaction with several faults always gets the same one.
The numbers are stored in receipts on the ledger and never change their meaning.
"""

from enum import IntEnum


class Verdict(IntEnum):
    """Result code of one transaction, in order of precedence."""

    ACCEPTED = 0
    """The transaction is valid, and its effects are applied to the state."""

    # 1-19: envelope checks. A transaction rejected here does not consume its nonce. No honest
    # replica votes for it, so it is in a block only if an earlier transaction in the same block
    # changed its sender's key.
    OVERSIZED = 1
    """The envelope or payload exceeds the size limit of the genesis file."""
    MALFORMED_ENVELOPE = 2
    """The bytes are not the canonical encoding of an envelope."""
    UNKNOWN_VERSION = 3
    """This software does not support the envelope's version or the proposed rules version."""
    UNKNOWN_KIND = 4
    """The transaction's kind tag is not known."""
    MALFORMED_BODY = 5
    """The transaction's public body is not the canonical encoding for its kind."""
    PAYLOAD_MISMATCH = 6
    """The payload is missing, unexpected, or does not match the hash in the envelope."""
    UNKNOWN_SENDER = 7
    """No registered party has this id."""
    BAD_SIGNATURE = 8
    """The signature over this chain's digest does not verify with the sender's current key."""
    NONCE_USED = 9
    """The sender has already used this nonce: a replay."""
    NONCE_AHEAD = 10
    """A smaller nonce of the sender is still missing."""
    MEMPOOL_FULL = 11
    """Too many transactions are pending, in total or from this sender; retry after the next
    block."""
    SEATS_FIXED = 12
    """The proposal admits or removes a validator, which this consensus engine cannot do."""

    # 20 and above: rejected by the rules. The nonce is consumed, and nothing else changes.
    EXPIRED = 20
    """The transaction has expired: the gate of a slot after its expiry slot has already closed."""
    MALFORMED_PAYLOAD = 21
    """The payload has the right hash but is not canonical for its kind."""
    ROLE_MISSING = 22
    """The sender lacks the role that this kind of transaction requires."""
    UNKNOWN_MARKET = 23
    """The ledger has no such market, or the market does not support this kind of transaction."""
    UNKNOWN_SLOT = 24
    """The slot was never opened."""
    UNKNOWN_PARTY = 25
    """A party, meter or participant named in the transaction is not registered, or the sender has
    no account."""
    ALREADY_REGISTERED = 26
    """The id, or a validator's key, is already in use."""
    PHASE_NUMBER_WRONG = 27
    """The phase transaction's number is not exactly one above the previous one's."""
    RANGE_WRONG = 28
    """The range of slots is empty, too long or ends beyond 64 bits of time. On chains with a
    genesis file of version 3 it must also be aligned to the market's slot length. In an
    `order_batch`, the slots must ascend, and each must have one order."""
    PHASE_STEP_WRONG = 29
    """A slot in the range is not in the phase just before the requested one."""
    TOO_EARLY = 30
    """Validators may advance a phase only after the configured delay."""
    ALREADY_ENDORSED = 31
    """The validator has already requested this phase."""
    READINGS_MISSING = 32
    """A meter that was active when the slot opened has not reported; a gap never counts as zero."""
    TARIFF_MISSING = 33
    """A slot cannot open before the price authority has set its tariff."""
    TARIFF_WRONG = 34
    """Feed-in tariff plus network fee is not below the retail price, the slot is open, or a
    member's own prices have a part that the market does not accept.
    """
    GATE_CLOSED = 35
    """Orders of this slot can no longer be sent or cancelled."""
    NOT_DELIVERED = 36
    """The reading is for a slot that has not been delivered yet."""
    PRICE_OUT_OF_BAND = 37
    """The order's price or limit is not between the slot's feed-in tariff and retail price."""
    LIMIT_WRONG = 38
    """A bid's limit must be at least its price, and an offer's limit at most its price."""
    TOO_MANY_ORDERS = 39
    """The sender has reached the maximum number of open orders in this slot."""
    UNKNOWN_ORDER = 40
    """The order or offer does not exist, or is no longer open."""
    INSUFFICIENT_FUNDS = 41
    """The account would go below its limit."""
    METER_MISSING = 42
    """The sender has no meter that was active when the slot opened."""
    METER_FOREIGN = 43
    """The sender may not report for this meter, or the owner has no such meter."""
    VERSION_STALE = 44
    """This sender has already reported this version or a later one."""
    READING_CLOSED = 45
    """The slot is final or its carbon is allocated, so its readings can no longer be corrected."""
    OVERFLOW = 46
    """A balance would overflow the signed 64-bit range."""
    SEALING_WRONG = 47
    """The order is unsealed in a sealed-bid market, or the reverse."""
    UNKNOWN_SEAL = 48
    """The sender has no sealed order of this nonce in the slot."""
    SEAL_BROKEN = 49
    """The revealed order does not match its commitment."""
    NOT_REVEALING = 50
    """Orders can be revealed only between gate closure and the phase `revealed`."""
    NOT_CLEARED = 51
    """Trades can be curtailed only between clearing and delivery."""
    UNKNOWN_TRADE = 52
    """The slot has no trade with this number."""
    CURTAILMENT_WRONG = 53
    """The curtailment exceeds the trade's energy, or the trade is already curtailed."""
    ACCOUNT_IN_USE = 54
    """The account owes money, has orders, contracts or readings that are not final, or its member
    is a validator, is named in an open tracing job or takes part in a carbon cycle."""

    MECHANISM_WRONG = 55
    """The transaction is for another market design, such as a microgrid bid on an order book."""
    WINDOW_WRONG = 56
    """The bid's lists do not have one number for each slot of its window."""
    BID_WRONG = 57
    """A value in the bid is implausible, above the market's price cap, or inconsistent."""
    NOT_CLEARING = 58
    """A clearing can be proposed only between gate closure and `cleared`, and only if bids
    exist."""
    LEFT_OUT_WRONG = 59
    """The exclusion list names a party that did not bid, is not sorted, or excludes everyone."""

    # 60 + n: result n of the certificate check in `markets.microgrid.exact`.
    CLEARING_BIDS_WRONG = 61
    """The bids are too large in total to be verified, or all weights are zero."""
    CLEARING_SHAPE_WRONG = 62
    """The clearing's array sizes do not match the bids, or its packed numbers are not canonical."""
    CLEARING_OVERFLOW = 63
    """A dual value of the clearing is so large that its products would not fit in 64 bits."""
    CLEARING_LIMIT_BROKEN = 64
    """A variable of the joint plan is outside its bounds."""
    CLEARING_GREEN_UNBALANCED = 65
    """The green energy balance of the joint plan does not hold."""
    CLEARING_POWER_UNBALANCED = 66
    """The joint plan does not meet the load exactly."""
    CLEARING_STORAGE_WRONG = 67
    """A state of charge in the joint plan does not follow from the previous one."""
    CLEARING_TRADE_UNBALANCED = 68
    """Sales and purchases of a slot differ."""
    CLEARING_COST_WRONG = 69
    """A stated cost differs from that of the joint plan."""
    CLEARING_GAP_TOO_WIDE = 70
    """The duals do not prove that the plan is within the market's optimality gap."""
    CLEARING_ALONE_LIMIT_BROKEN = 71
    """A variable of a stand-alone plan is outside its bounds."""
    CLEARING_ALONE_GREEN_UNBALANCED = 72
    """The green energy balance of a stand-alone plan does not hold."""
    CLEARING_ALONE_POWER_UNBALANCED = 73
    """A stand-alone plan does not meet the load exactly."""
    CLEARING_ALONE_STORAGE_WRONG = 74
    """A state of charge in a stand-alone plan does not follow from the previous one."""
    CLEARING_ALONE_COST_WRONG = 75
    """A stated cost differs from that of its stand-alone plan."""
    CLEARING_ALONE_GAP_TOO_WIDE = 76
    """A microgrid's stand-alone plan is not proved to be optimal."""
    CLEARING_SURPLUS_NEGATIVE = 77
    """The joint plan costs more than the stand-alone plans."""
    CLEARING_TRADE_WITHOUT_SURPLUS = 78
    """Energy is traded although the joint gain is zero."""
    CLEARING_TRANSFERS_WRONG = 79
    """The window's transfers do not follow the bargaining rule."""
    CLEARING_FIRST_TRANSFERS_WRONG = 80
    """The first slot's transfers do not follow the bargaining rule."""
    DEPOSIT_SHORT = 90
    """A microgrid's deposit does not cover its worst-case cost under the clearing."""

    CARBON_UNRULED = 91
    """The genesis file has no carbon rules for this market."""
    NOT_SETTLED = 92
    """Carbon can be allocated only to slots that are settled and not yet final."""
    CARBON_ALLOTTED = 93
    """The carbon of a slot in the range is already allocated."""
    CARBON_MEMBERS_WRONG = 94
    """The members that sent their carbon records are not exactly those metered in these slots."""
    CARBON_ENERGY_WRONG = 95
    """A member's energy differs from its meter readings, or a slot's energy does not balance."""
    CARBON_UNBALANCED = 96
    """Emitted and imported carbon do not equal consumed, lost, stored and exported carbon."""
    CARBON_WITHOUT_ENERGY = 97
    """Carbon is allocated to a flow without energy."""
    CARBON_STORE_SHORT = 98
    """A storage unit would release more carbon than it holds."""

    # 100 and above: outsourced tracing jobs.
    TRACE_TERMS_WRONG = 100
    """A name is duplicated or reserved, the grid operator is its own provider, or a deadline has
    passed, is not a slot start or is out of order."""
    TRACE_ROLE_MISSING = 101
    """A party named as a provider or substation does not hold that role."""
    PROVIDER_BLACKLISTED = 102
    """A named provider is still blacklisted for too many wrong results."""
    UNKNOWN_TRACE_JOB = 103
    """No such job is open, or it was requested after the last barrier."""
    TRACE_STATE_WRONG = 104
    """The job is not waiting for this kind of input."""
    NOT_ASKED = 105
    """The job is not waiting for input from this sender."""
    ALREADY_SENT = 106
    """The sender has already submitted this input; the first submission counts."""
    JUDGEMENT_WRONG = 107
    """The verification report names a run without a result, or repeats a finding."""
    JUDGEMENT_SHORT = 108
    """The verification report is insufficient to determine the next step."""
    SHARES_WRONG = 109
    """The result does not have exactly one share for each substation."""
    SLOTS_OVERLAP = 110
    """A slot would overlap another slot of its market or, from rules 6, a time that is billed."""
    RULES_VERSION_WRONG = 111
    """The rules version can be raised by only one at a time."""

    # 112 and above: ballots.
    NO_ELECTION = 112
    """The chain's voting policy has no use for this ballot or choice of a validator."""
    TOO_MANY_NAMED = 113
    """The ballot names more validators than the chain has."""
    NAMED_TWICE = 114
    """The ballot names a validator twice."""
    NOT_A_VALIDATOR = 115
    """A party that the transaction names, or its sender, is not an active validator."""

    # 120 to 139: certificates.
    ZONE_WRONG = 120
    """The chain already certifies another market, the scheme is inconsistent, or the named issuer
    lacks the issuer role."""
    UNKNOWN_ZONE = 121
    """No such certificate zone is open."""
    ISSUER_FOREIGN = 122
    """Another party issues certificates in this zone."""
    DEVICE_WRONG = 123
    """The device's technology is not eligible in this zone, its data are inconsistent, or its
    registers already belong to another device."""
    UNKNOWN_DEVICE = 124
    """No such device is registered for this owner or zone."""
    DAY_NOT_FINAL = 125
    """No slot of the day has become final since the zone was opened."""
    OFFICIAL_CERTIFICATE = 126
    """The energy has official certificates elsewhere."""
    ALREADY_CERTIFIED = 127
    """All metered energy is already certified."""
    BEYOND_METERED = 128
    """The energy that the issuer signed differs from the metered energy that is not yet
    certified."""
    CERTIFICATES_NOT_HELD = 129
    """The sender holds too few certificates: others own them, or they are retired or withdrawn."""
    CERTIFICATES_LOCKED = 130
    """The certificates are locked by a transfer, an offer or their owner."""
    CERTIFICATES_EXPIRED = 131
    """The certificates are no longer valid."""
    TRANSFERS_EXHAUSTED = 132
    """The scheme allows no further transfer."""
    USE_MISSING = 133
    """The retirement exceeds the sender's consumption in these slots."""
    CORRECTION_LATE = 134
    """The correction period for readings of final slots is over."""
    NOT_EXPIRED = 135
    """The certificates of that day are still valid, or there are none."""

    PREMIUM_LATE = 137
    """The premium is set too late: a gate of that day, or of a later day, has already closed."""
    BEYOND_CAPACITY = 138
    """The energy exceeds the device's capacity, so a reading must be wrong."""

    # 140 and above: allowances, and the instruments on their order book.
    UNKNOWN_GOOD = 140
    """The instrument or allowance scheme does not exist."""
    UNKNOWN_CYCLE = 141
    """The cycle number is not the latest one or, when opening a cycle, the next one."""
    CYCLE_STATE_WRONG = 142
    """The cycle is in the wrong state: it is still running, or already closed."""
    EMISSIONS_UNVERIFIED = 143
    """Allowances cannot be surrendered until the member's emissions are verified."""
    SCHEME_WRONG = 144
    """The allowance size differs from the scheme's, emissions are declared although they are
    traced, or traced emissions are required although no market has carbon rules."""
    CYCLE_DAYS_WRONG = 145
    """A cycle ends before it begins, or begins before the last one has ended."""
    DAYS_NOT_FINAL = 146
    """A slot of these days is not final, or their last day is still to come."""
    ALLOCATION_WRONG = 147
    """Members' allocations do not sum to the budget, nobody would receive any, or the rate or the
    reference days do not fit the allocation basis."""
    EMISSIONS_MISSING = 148
    """No emissions are declared for a member that was allocated allowances."""
    HOLDING_SHORT = 149
    """The sender has too few unlocked units."""
    SURRENDER_TOO_MUCH = 150
    """The surrender exceeds the amount due."""
    OTHER_SIDE = 151
    """The sender has open orders on the other side of this instrument's book."""

    # 160 and above: bilateral contracts.
    CONTRACT_PARTIES_WRONG = 160
    """The sender is neither seller nor buyer, or is both."""
    CONTRACT_EMPTY = 161
    """Nothing is to be delivered in the first slot of the contract."""
    COUNTERSIGNATURE_WRONG = 162
    """The counterparty's signature over these terms does not verify with its current key."""
    CONTRACT_KNOWN = 163
    """These terms are already on the ledger; a repeated contract needs another number."""
    UNKNOWN_CONTRACT = 164
    """No contract with these terms is in force."""
    BEYOND_DEVICES = 165
    """A party's total energy in a slot is outside its registered power limits."""

    # 170 and above: participation in consensus.
    PARTICIPATION_UNCOUNTED = 170
    """The genesis file does not count participation in this market."""
    ROUND_WRONG = 171
    """The round is not the most recently ended settlement round."""
    PARTICIPATION_KNOWN = 172
    """Participation in the last commit of this round is already recorded."""
    ACKNOWLEDGER_WRONG = 173
    """The list names the leader or a non-voter, has a duplicate, or is not sorted."""
    QUORUM_WRONG = 174
    """The list and the leader form no majority, or the list is longer than a majority needs."""
    ACKNOWLEDGEMENT_FORGED = 175
    """An acknowledgement of this chain, market, round and leader does not verify with the named
    party's current key, or the leader's signature does not cover these names."""

    # 180 to 189: requests, and the offers that answer them.
    ENERGY_MISSING = 180
    """The request, offer or order has no energy."""
    NOT_CALLED = 181
    """Offers are accepted only between request gate closure and clearing, and if requests exist."""
    OWN_REQUEST = 182
    """A member cannot both request and offer energy at the same gate."""

    # 196 to 203: orders of a day whose slots clear together.
    SLOTS_APART = 196
    """A slot of the order does not exist, is not open, or does not clear with the first slot."""
    PARENT_MISSING = 197
    """The block order's parent is not one of the sender's block orders of this day."""
    ACCEPTED_WRONG = 198
    """The proposed block orders are unknown, duplicated, not sorted, or start too late."""
    PARENT_LEFT_OUT = 199
    """The proposed selection accepts a block order without its parent."""
    BLOCK_UNSERVED = 200
    """A slot has too little supply or demand for the block orders that the proposal accepts."""
    BLOCK_AT_A_LOSS = 201
    """There are no market-clearing prices at which every accepted block order is in the money."""

    # 205 to 212: paths of traded energy.
    ROUTES_WRONG = 205
    """The routing network's branches or members contain duplicates or are not sorted."""
    ROUTES_MISSING = 206
    """No routing network is registered for this market."""
    PATHS_KNOWN = 207
    """The hash of this slot's paths is already recorded."""
    PATHS_WRONG = 208
    """The hash does not match the paths of the slot's trades."""

    # 213 to 225: child chains whose blocks are anchored here.
    UNKNOWN_CHAIN = 213
    """No chain with this genesis is registered."""
    ANCHORER_FOREIGN = 214
    """Another party is registered to anchor this child chain."""
    CHAIN_FORKED = 215
    """The chain has had two blocks at the same height, so it can no longer be anchored."""
    ANCHOR_KNOWN = 216
    """The block is already anchored, directly or through a later block."""
    ANCHOR_CONFLICTS = 217
    """A different block is anchored at the same height, or as the predecessor of these blocks."""
    ANCHOR_OUT_OF_ORDER = 218
    """The blocks do not begin after the last anchored one."""
    ANCHOR_INCOMPLETE = 219
    """There is not exactly one hash per block, or the last hash is not the anchored one."""
    DECISION_UNPROVED = 220
    """There is no proof that the chain's validators committed this block or that its anchorer
    signed it."""
    FORK_MISSING = 221
    """The block offered as evidence of a fork does not conflict with an anchored one."""
    CHAIN_KNOWN = 222
    """The chain to register is already registered, or is this chain itself."""
    CHAIN_VALIDATORS_WRONG = 223
    """The validators are duplicated or not sorted by name, or their engine has no commit proofs."""
    DEPOSIT_BOUND = 224
    """The child chain's deposit cannot be released: there is none, or less than a full day of
    market time has passed since the release was requested."""

    # 225 to 230: communities that settle whole days.
    MEMBERSHIP_WRONG = 225
    """A metering point would have overlapping memberships, or the shares would exceed 100 %."""
    DAY_ENDED = 226
    """The day is closed to further readings and settlement."""
    BILL_ISSUED = 227
    """A bill of this period is already issued, so changes belong on a later period's bill."""
    NUMBER_WRONG = 228
    """The invoice numbers do not start at the next free number."""
    TOTAL_WRONG = 229
    """The invoice totals do not sum to the bill."""
    KEY_FOREIGN = 230
    """The sender may not replace this key: the member has another role, or trades with its own key
    and the replacement is not approved."""
    DAY_UNBALANCED = 231
    """A metering point's readings are reported for a member that did not hold it (from rules 6)."""
    CORRECTION_PENDING = 232
    """The day's readings, memberships or premiums have changed since it was last billed."""

    # 250 and 251: market terms.
    TERMS_WRONG = 250
    """The timetable or prices do not suit the market, or the dates contradict earlier terms."""
    TERMS_TOO_LATE = 251
    """The new terms come too late: their first day already has its tariff."""

    # 290 to 292: archiving.
    PERIOD_NOT_INVOICED = 290
    """The period has no invoices, has a bill that is not invoiced, or its archive is missing."""
    DAY_IN_USE = 291
    """The day can still be corrected, or valid certificates or carbon allowances depend on it."""
    ALREADY_ARCHIVED = 292
    """The day or period has left the live state already."""

    # 260 and 261: the life of members' accounts.
    REFERENCE_BOOKED = 260
    """A deposit or payout with this bank reference is already booked for the member."""
    ACCOUNT_MODE_WRONG = 261
    """A ledger with market terms registers postpaid accounts only."""

    # 270 to 277: governance.
    PROPOSAL_REQUIRED = 270
    """The ledger has several validators, so this change needs an approved proposal."""
    PROPOSAL_WRONG = 271
    """The proposal is empty or has impossible dates, or the changes sent are not those proposed."""
    PROPOSAL_CLOSED = 272
    """The proposal does not exist, has expired, or was enacted, rejected or withdrawn."""
    TOO_MANY_PROPOSALS = 273
    """The sender already has the maximum number of open proposals."""
    APPROVALS_MISSING = 274
    """The approvals do not exceed two thirds of the validators, or of those that would remain."""
    ROLE_VACANT = 275
    """The market would be left without an operator, price authority or metering operator."""
    SEAT_WRONG = 276
    """A validator's keys or address are missing or in use, or no validator would remain."""
    NOT_CAUGHT_UP = 277
    """The validator's ledger is too far behind for it to vote."""

    # 285 to 288: erasure on validators.
    ACCOUNT_OPEN = 285
    """The member's account is not closed, or there is no such member."""
    ERASURE_UNKNOWN = 286
    """The erasure of this member has not been requested."""
    ERASURE_REPEATED = 287
    """The erasure is already requested, or the sender has already confirmed it."""
    MEMBER_ERASED = 288
    """The transaction has a payload about a member whose erasure was requested."""

    # 295 to 299: successor chains.
    CHAIN_FROZEN = 295
    """The chain has ended, and a successor continues it."""
    NOT_MOVABLE = 296
    """The chain's validators cannot move this way, or its successor could not receive its state."""
    IMPORT_PENDING = 297
    """A successor takes no other transaction until it has imported its predecessor's state."""
    IMPORT_WRONG = 298
    """The imported entries are not the next part of the state that the genesis file commits to."""
    CHAIN_PAUSED = 299
    """The validators are preparing a move. Send the transaction again in a few minutes."""

    # 300 to 306: supply contracts.
    SUPPLY_UNKNOWN = 300
    """There is no such offer or contract on which the sender may take this step."""
    SUPPLY_STATE_WRONG = 301
    """The offer is already accepted, is not accepted yet, or has other terms."""
    SHARES_EXCEEDED = 302
    """The plant's offers and contracts would exceed 100 % on some day."""
    NOTICE_TOO_SHORT = 303
    """The change would take effect before the contract's notice period has passed."""
    SIGNATURE_BACKDATED = 304
    """The stated day is before a settled day, or before an earlier signature on the contract."""
    POINT_FOREIGN = 305
    """The metering point is not in the sender's membership."""
    SUPPLY_LIMIT = 306
    """The seller has too many contracts or too long an id, or the contract has too many changes."""

    # 315, 316: the office's policy.
    FEES_WRONG = 315
    """A fee lacks its key or text, a key is repeated, or the dates of its rates are impossible."""
    DEPUTY_WRONG = 316
    """The deputy is not a validator, or its key is a validator's duty key."""

    # 310 and 311: duty keys.
    DUTY_KEY_FORBIDDEN = 310
    """A validator's duty key cannot send this kind; the office's key can."""
    NOT_DERIVED = 311
    """A duty key sent values that do not follow from the ledger, or sent them too early."""

    # 335 and 336: validators' signing keys.
    KEY_NOT_ENDORSED = 335
    """The seat's current signing key and the new one have not both signed the rotation."""
    TOO_MANY_ROTATIONS = 336
    """The seat has changed its signing key the maximum number of times."""

    # 320 to 323: the limit on the office's bookings.
    APPROVAL_MISSING = 320
    """No approval covers a booking above the limit, or another own price on a settled day."""
    APPROVAL_NEEDLESS = 321
    """The ledger has no limit, or the request has no amount."""
    APPROVAL_UNKNOWN = 322
    """There is no such request, or it has been used, been withdrawn or expired."""
    APPROVER_WRONG = 323
    """Only an active validator that has never run the office may approve a booking."""

    # 380 to 383: the partners' oversight.
    WITNESS_WRONG = 380
    """There is no witness, the sender or the key is not the witness's, or it cannot be named."""
    READINGS_CHANGED = 381
    """A member has other readings on that day than the validator has seen, or takes no part."""
    READINGS_UNCONFIRMED = 382
    """Some readings of the day are neither confirmed by the witness nor released."""
    VAT_WRONG = 383
    """The dates of the VAT statuses do not exist, or are not in ascending order."""

    # 375 and 376: the communities of a parent chain.
    COMMUNITY_WRONG = 375
    """This is no parent chain, or the change does not fit the community's present admission."""
    TOO_MANY_ANCHORS = 376
    """The community has reached its daily number of anchors."""

    # 340: members' keys.
    KEY_SUSPENDED = 340
    """The office has suspended the sender's key."""

    # 345: a real market's elections.
    NOT_ELECTED = 345
    """The latest election has another number, or has not elected the sender."""

    # 355 to 357: grid limits.
    BEYOND_GRID_LIMIT = 355
    """The member's orders or contracts in a slot would exceed the limit of its connection."""
    GRID_CHECK_NOT_DUE = 356
    """The market has no grid limits, or the day lacks a tariff, was checked, opened or ended."""
    GRID_LIMITS_WRONG = 357
    """Limits are unsorted, overlap, miss the day's slots or are below the guaranteed power."""

    # 370: a real market's allowances.
    NOTHING_DUE = 370
    """The market has no scheme of allowances, or its cycle's next step is not due yet."""

    # 390 and 391: fuels and signed intensities.
    FUEL_WRONG = 390
    """A fuel's first day is no date, or a plant without a fuel has an emission factor."""
    CARBON_DAY_CLOSED = 391
    """The day, or a later one, is final or has its carbon, so its factors can no longer change."""

    # 193 to 195: seller preferences.
    PREFERENCE_FOREIGN = 193
    """A member may set only its own preference; the operator may set anyone's."""
    AREA_FOREIGN = 194
    """Only the operator may set a member's area."""


FIRST_RULE_VERDICT = Verdict.EXPIRED
"""Lowest result code at which a rejected transaction consumes its nonce."""


def uses_nonce(verdict: Verdict) -> bool:
    """Return whether a transaction with this result code consumes its nonce."""
    return verdict == Verdict.ACCEPTED or verdict >= FIRST_RULE_VERDICT
