"""The tree of commands: their names, headings, summaries and code.

To add a command, add a row. Its docstring is the text of its own `--help`.
"""

from collections.abc import Iterator, Mapping
from typing import NamedTuple


class Command(NamedTuple):
    """A command, or a group whose subcommands one module defines."""

    target: str
    """Import path of its function or Typer application, below `gridpact.apps.cli`."""
    summary: str
    """Its line in the list of commands, which must fit into 80 columns with the name."""
    parsing: Mapping[str, bool] = {}
    """Settings of Click's context, for a command that takes words which it does not declare."""

    @property
    def path(self) -> str:
        """The full import path, as `module:name`."""
        return f"gridpact.apps.cli.{self.target}"


class Group(NamedTuple):
    """A group of commands, each of which is imported only when it is needed."""

    summary: str
    panels: Mapping[str, Mapping[str, Command | Group]]
    """Its visible commands by heading and name, in the order of `--help`."""
    hidden: Mapping[str, Command] = {}
    """Commands that only other programs run, which are never shown, suggested or completed."""
    details: str = ""
    """Markdown that its own `--help` shows between the summary and the commands."""

    @property
    def visible(self) -> dict[str, Command | Group]:
        """The visible commands by name."""
        return {name: item for panel in self.panels.values() for name, item in panel.items()}

    def walk(self, *path: str) -> Iterator[tuple[tuple[str, ...], Command]]:
        """Yield each visible command of the group and its subgroups, with the words that run it."""
        for name, item in self.visible.items():
            if isinstance(item, Group):
                yield from item.walk(*path, name)
            else:
                yield (*path, name), item


_BANK = Group(
    "Write bank files, and book the bank's statements.",
    {
        "Every month": {
            "sepa": Command(
                "office.payments.bank:sepa", "Write bank files for direct debits and payouts."
            ),
            "import": Command(
                "office.payments.bank:import_", "Book bank statements, and match them to invoices."
            ),
            "list": Command(
                "office.payments.bank:list_", "List the bank entries, or only the unmatched ones."
            ),
        },
        "Decide on a bank entry": {
            "assign": Command(
                "office.payments.bank:assign", "Assign an entry to an invoice, or reassign it."
            ),
            "ignore": Command("office.payments.bank:ignore", "Mark an entry as paying no invoice."),
            "duplicate": Command(
                "office.payments.bank:duplicate", "Mark an entry as a duplicate of an earlier one."
            ),
            "undo": Command("office.payments.bank:undo", "Reverse a booking or a write-off."),
        },
        "Settle what remains of an invoice": {
            "refund": Command(
                "office.payments.bank:refund", "Refund an overpayment, or allow a held payout."
            ),
            "write-off": Command(
                "office.payments.bank:write_off", "Write off what is open, with its VAT."
            ),
        },
        "If the bank did not pay or collect": {
            "return-reason": Command(
                "office.payments.bank:return_reason", "Enter why a direct debit was returned."
            ),
            "withdraw": Command(
                "office.payments.bank:withdraw",
                "Withdraw a whole bank file that was lost or rejected.",
            ),
            "not-executed": Command(
                "office.payments.bank:not_executed",
                "Reopen one payment that the bank left out of a file.",
            ),
        },
    },
)

_COMMUNITY = Group(
    "Bill an energy community: readings, invoices, bank and books.",
    {
        "Set up": {
            "try": Command(
                "office.billing.preview:try_",
                "Preview invoices from your files, without setting up.",
            ),
            "init": Command(
                "office.init:init", "Create a community's folder: settings, keys and ledger."
            ),
            "members": Command(
                "office.members.table:members", "Import the member table, to add or update members."
            ),
            "opening": Command(
                "office.payments.opening:opening", "Enter the balances of members, bank and cash."
            ),
            "invite": Command(
                "office.members.invite:invite",
                "Print a link with which a person joins the web app.",
            ),
        },
        "Readings": {
            "import": Command(
                "office.readings.meter_files:import_",
                "Import meter files, and settle the complete days.",
            ),
            "inbox": Command(
                "office.readings.inbox:inbox", "Import the meter files and statements in the inbox."
            ),
            "formats": Command(
                "office.readings.inbox:formats",
                "List or delete the confirmed formats of meter files.",
            ),
            "eda": Command(
                "office.readings.eda:eda", "Send requests to Austria's grid operators (EDA)."
            ),
            "meter": Command(
                "office.trading.meters:meter", "Issue or revoke the key of a member's meter device."
            ),
        },
        "The month's invoices": {
            "status": Command(
                "office.status:status", "Show what is missing, held, overdue or unpaid."
            ),
            "answer": Command("office.answer:answer", "Answer a question that status lists."),
            "run": Command(
                "office.billing.monthly_run:run",
                "Do the month in one step: close, send, SEPA, backup.",
            ),
            "row": Command(
                "office.corrections:row", "Add rows to members' next invoices or credit notes."
            ),
            "close": Command(
                "office.billing.documents:close", "Close a period, and issue its invoices as PDFs."
            ),
            "send": Command(
                "office.billing.send:send", "E-mail a period's invoices, and list those to print."
            ),
            "invoices": Command(
                "office.books.reports:invoices",
                "List the issued documents with their payment state.",
            ),
        },
        "The bank": {
            "bank": _BANK,
            "remind": Command(
                "office.payments.remind:remind", "Write payment reminders for overdue invoices."
            ),
            "entry": Command(
                "office.books.entry:entry", "Record income and costs that have no invoice."
            ),
        },
        "Corrections": {
            "cancel": Command(
                "office.billing.documents:cancel", "Cancel one invoice or credit note."
            ),
            "correct": Command(
                "office.corrections:correct",
                "Apply the present prices, fees or VAT to a past period.",
            ),
            "history": Command("office.history:history", "List who changed what, and when."),
        },
        "Members' questions": {
            "account": Command(
                "office.books.reports:account",
                "Show a member's documents and payments, as a statement.",
            ),
            "money": Command(
                "office.members.money:money",
                "Show what a member owes today, and what it has saved.",
            ),
            "supplier": Command(
                "office.members.money:supplier",
                "Show or enter the prices of a member's own supplier.",
            ),
            "forget": Command(
                "office.members.table:forget", "Erase a former member's personal data."
            ),
        },
        "The year's end": {
            "books": Command(
                "office.books.reports:books",
                "Show or export the income statement, VAT and balances.",
            ),
            "sales": Command(
                "office.books.reports:sales",
                "Show what was invoiced and collected for each seller.",
            ),
            "accountant": Command(
                "office.books.accountant:accountant", "Export the journal for DATEV or BMD."
            ),
            "lock": Command(
                "office.corrections:lock", "Lock a finished year against further entries."
            ),
        },
        "Backups and recovery": {
            "copy": Command(
                "office.backups.office_copy:copy",
                "Keep an encrypted copy on another disk or a server.",
            ),
            "backup": Command(
                "office.backups.backup:backup", "Back up the folder, and verify the backup."
            ),
            "restore": Command(
                "office.backups.restore:restore", "Restore a community from its copy or a backup."
            ),
            "recover": Command(
                "office.backups.unrecorded:recover",
                "After a restore: get back the documents issued since.",
            ),
            "confirm-restore": Command(
                "office.backups.backup:confirm_restore",
                "After a restore: allow the folder to invoice again.",
            ),
            "unrecorded": Command(
                "office.backups.unrecorded:unrecorded",
                "List what the ledger has and the office's database lacks.",
            ),
            "reverse": Command(
                "office.backups.unrecorded:reverse",
                "Take back ledger entries that the office did not make.",
            ),
            "rebuild": Command(
                "office.backups.backup:rebuild",
                "Rebuild a lost issued.json (folders of version 0.1).",
            ),
            "key": Command(
                "office.backups.keys:key", "Replace a key, the passphrase or the recovery code."
            ),
        },
        "Trading and contracts": {
            "terms": Command(
                "office.trading.terms:terms", "Show the market's terms, or change them."
            ),
            "instruct": Command(
                "office.trading.instruct:instruct", "Show or change how a member's agent trades."
            ),
            "schedule": Command(
                "office.trading.schedule:schedule", "Show when a member is to run its devices."
            ),
            "contract": Command(
                "office.contracts:contract", "List contracts, and record steps signed on paper."
            ),
            "standing": Command(
                "office.trading.standing:standing", "Show members' scores, damages and fines."
            ),
            "certificates": Command(
                "office.trading.certificates:certificates", "Show members' green certificates."
            ),
            "allowances": Command(
                "office.trading.allowances:allowances",
                "Show carbon allowances, or change their scheme.",
            ),
            "advance": Command(
                "office.trading.advance:advance", "Advance a rehearsal's clock to a day."
            ),
            "move": Command(
                "office.governance.move:move",
                "Move to a new ledger: another market, or validators.",
            ),
        },
        "Validators": {
            "candidate": Command(
                "office.governance.candidacy:candidate",
                "Create a validator's keys and its application.",
            ),
            "join": Command(
                "office.governance.candidacy:join",
                "Add the network's genesis file to a candidate's folder.",
            ),
            "vote": Command(
                "office.governance.elections:vote", "Show or change a member's ballot."
            ),
            "election": Command(
                "office.governance.elections:election",
                "Show the latest election and the validators' weights.",
            ),
            "approve": Command(
                "office.backups.keys:approve",
                "Approve the key that the office announced for a member.",
            ),
            "deputy": Command(
                "office.backups.takeover:deputy",
                "Create the key that lets your validator take over.",
            ),
            "takeover": Command(
                "office.backups.takeover:takeover", "Make your validator the office, from its copy."
            ),
        },
    },
    details=(
        "An ordinary month needs four commands: `import` reads the meter files, `status` shows "
        "what is missing, `run` issues and sends the invoices and writes the bank files, and "
        "`bank import` books the bank's statement."
    ),
)

_MARKET = Group(
    "Clear, route or trace a single case, without a scenario.",
    {
        "Commands": {
            "clear": Command("markets.clear:clear", "Clear one market on your own file of orders."),
            "route": Command("energy.route:route", "Route one slot's trades over a network."),
            "trace": Command(
                "energy.trace:trace", "Trace carbon from sources to loads through power flows."
            ),
            "outsource": Command(
                "energy.outsource:outsource", "Delegate carbon tracing to untrusted providers."
            ),
        },
    },
)

_LEDGER = Group(
    "Audit a ledger, prove or erase its data, and anchor it.",
    {
        "Audit and proofs": {
            "audit": Command(
                "proofs.audit:audit", "Re-execute a ledger, and compare with the stored results."
            ),
            "prove": Command(
                "proofs.audit:prove", "Write a proof that `gridpact verify` checks offline."
            ),
            "checker": Command(
                "proofs.checker:checker", "Write a page on which members verify their invoices."
            ),
        },
        "Personal data and snapshots": {
            "export": Command("proofs.personal_data:export", "Export all data of one participant."),
            "forget": Command(
                "proofs.personal_data:forget",
                "Close a participant's account, and erase their data.",
            ),
            "snapshot": Command(
                "proofs.personal_data:snapshot",
                "Save a ledger's current state without its history.",
            ),
            "from-snapshot": Command(
                "proofs.personal_data:restore",
                "Start a new ledger from a snapshot (not from a backup).",
            ),
        },
        "Registries and offers": {
            "certificates": Command(
                "registries.certificates:certificates", "Inspect and reconcile green certificates."
            ),
            "allowances": Command(
                "registries.allowances:allowances", "Show each carbon cycle's allowances and fines."
            ),
            "offers": Command(
                "markets.bilateral:offers", "List the open offers of bilateral contracts."
            ),
        },
        "Parent chain": {
            "parent": Command("validators.parent:parent", "Found a parent chain, or apply to one."),
            "anchor": Command(
                "validators.anchor:anchor", "Record a ledger's block hashes on its parent chain."
            ),
            "report-fork": Command(
                "validators.anchor:report_fork",
                "Report two blocks of the same height to the parent chain.",
            ),
        },
    },
)

_VALIDATOR = Group(
    "Set up, diagnose and govern a network of validators.",
    {
        "Set up": {
            "devnet": Command(
                "validators.devnet:devnet", "Run a test network of validators on this machine."
            ),
            "join": Command(
                "validators.membership:join", "Create a validator, and a file that introduces it."
            ),
            "admit": Command(
                "validators.membership:admit",
                "Add a peer to a validator of a network without seats.",
            ),
        },
        "Monitor": {
            "doctor": Command(
                "validators.doctor:doctor",
                "Diagnose consensus, clocks, ports, keys, disk and versions.",
            ),
            "alerts": Command("validators.node:alerts", "Print alert rules for Prometheus."),
        },
        "Govern": {
            "proposal": Command(
                "validators.proposals:proposal",
                "Propose and approve changes of terms, roles and validators.",
            ),
            "approval": Command(
                "validators.approvals:approval",
                "Approve the office's bookings, readings and change notices.",
            ),
        },
        "Keys": {
            "signer": Command(
                "validators.node:signer",
                "Manage the key that signs blocks, and double-sign protection.",
            ),
            "duty-key": Command(
                "validators.duty_key:duty_key",
                "Replace the key that votes on proposals and runs the market.",
            ),
        },
    },
)

_PASSES_OPTIONS = {"allow_extra_args": True, "ignore_unknown_options": True}

_SERVER = Group(
    "Run communities and validators as services of this machine.",
    {
        "Communities": {
            "add": Command(
                "server:add", "Add a community, and print its setup link.", parsing=_PASSES_OPTIONS
            ),
            "list": Command("server:list_", "Show version, health, last copy and open questions."),
            "run": Command(
                "server:run",
                "Run a command as a community's or a validator's user.",
                parsing={"allow_interspersed_args": False},
            ),
            "remove": Command("server:remove", "Stop serving a community, and keep its data."),
        },
        "A partner's validator": {
            "apply": Command(
                "server:apply", "Create its keys and its application.", parsing=_PASSES_OPTIONS
            ),
            "join": Command(
                "server:join", "Start it with the office's genesis file.", parsing=_PASSES_OPTIONS
            ),
        },
    },
    hidden={"update": Command("server:update", "Update all communities, for the package.")},
)

_LAB = Group(
    "Run single studies and benchmarks, and inject faults.",
    {
        "Measure": {
            "study": Command("lab.study:study", "Run a single study of a paper's mechanism."),
            "bench": Command("lab.bench:bench", "Run performance benchmarks."),
            "load-test": Command(
                "validators.node:load", "Measure a running network's throughput and latency."
            ),
        },
        "Test under faults": {
            "consensus": Command(
                "lab.simulate:simulate", "Test a consensus protocol under simulated faults."
            ),
            "replay": Command(
                "lab.replay:replay", "Replay validators' recorded events, and compare the states."
            ),
            "fuzz": Command("lab.faults:fuzz", "Check that invalid transactions change nothing."),
            "crash-test": Command(
                "lab.faults:kill", "Kill a ledger's process, and check that no write is lost."
            ),
            "chaos": Command(
                "lab.chaos:chaos", "Crash, pause and partition real validators under load."
            ),
            "rehearse": Command(
                "lab.rehearse:rehearse", "Trade on real validators, and recompute every invoice."
            ),
        },
    },
)

ROOT = Group(
    "A local electricity market on a blockchain.",
    {
        "For researchers: simulate markets": {
            "paper": Command("paper:paper", "Run a paper's experiments, and draw its figures."),
            "init": Command(
                "simulation.init:init",
                "Write a scenario, on your meter files or on example data.",
                # `init --from meters/*.csv` is many words once the shell has expanded it.
                parsing={"allow_extra_args": True},
            ),
            "validate": Command("simulation.run:validate", "Check a scenario and its data files."),
            "run": Command(
                "simulation.run:run", "Simulate a scenario's days of trading, and write a report."
            ),
            "compare": Command(
                "simulation.compare:compare", "Compare market mechanisms or consensus protocols."
            ),
            "sweep": Command(
                "simulation.sweep:sweep",
                "Run a scenario for every combination of parameter values.",
            ),
            "schema": Command(
                "simulation.schema:schema", "Print the JSON schema of scenario files, for editors."
            ),
            "market": _MARKET,
        },
        "For treasurers and members: run an energy community": {
            "community": _COMMUNITY,
            "serve": Command("serve:serve", "Run the web app for the office and the members."),
            "server": _SERVER,
            "meter": Command("meter:meter", "Read a smart meter, and send its signed readings."),
            "verify": Command(
                "proofs.verify:verify", "Check the proof of an invoice or other record, offline."
            ),
        },
        "For validator operators and auditors: share a ledger": {
            "node": Command(
                "validators.node:node",
                "Run a validator, or a market's duties, until it is stopped.",
            ),
            "validator": _VALIDATOR,
            "ledger": _LEDGER,
        },
        "Experiments and documentation": {
            "lab": _LAB,
            "manual": Command(
                "manual:manual", "Read the manual offline, in the terminal or a browser."
            ),
        },
    },
)
"""All commands of `gridpact`."""
