// What came of a check, in words.

import { confirmationBox, unconfirmedParts } from "./confirmation.js";
import { element, facts, folded, table, verdict } from "./elements.js";
import { date, days, energy, money, number, period, say, shortDay, time } from "./words.js";

const UNCHECKED = [
  "no-file", "no-code", "code-form", "no-hash", "no-pdf", "no-proof", "no-document", "no-crypto",
  "resaved", "other-kind", "supply-contract", "newer",
];
/** A partner's answers that are neither a confirmation nor a rejection. */
const UNDECIDED = ["not-yet", "too-old", "no-answer", "erased", "unknown-total"];
/** Its answers that prove no forgery, but on which a member must not pay. */
const WITHHELD = ["cancelled", "other-account", "other-content", "no-attachment"];
const isAtPartner = !document.getElementById("code");
/** Of a bill: words, field of the energy, field of the amount. */
const BILL_PARTS = [
  ["purchases", "boughtWh", "purchases"], ["sales", "soldWh", "sales"], ["fees", null, "fees"],
  ["lost_deposits", null, "lostDeposits"], ["grid_import", "gridImportWh", "gridImport"],
  ["grid_export", "gridExportWh", "gridExport"],
];

/** A bargain's transfer has the kind of a sale, but no energy. */
const isTransfer = (line) => line.reference.endsWith(".transfer");

const instruction = (key) => element("p", { className: "instruction" }, say(key));

/** Say why nothing is proved, and what to do. */
export function refusalParts({ reason, message, values }) {
  let tone = [...UNCHECKED, ...UNDECIDED].includes(reason) ? "unchecked" : "refused";
  if (WITHHELD.includes(reason)) tone = "withheld";
  const told = { ...values, groups: values.groups?.join(", ") };
  for (const name of ["here", "there"]) {
    if (name in values) told[name] = money(values[name], values.currency);
  }
  const isSure = tone === "refused" && reason !== "mistyped";
  const texts = [
    isAtPartner && tone !== "unchecked" && instruction("do_not_pay"),
    reason === "not-yet" && instruction("do_not_pay_yet"),
    say(`${reason}.text`, told),
    isSure && say(isAtPartner ? "tell_partner" : "ask_first"),
  ];
  return [
    verdict(tone, say(`${reason}.title`, told), ...texts),
    folded(say("experts"), facts([["gridpact verify", message]])),
  ];
}

/** Say what is proved. */
export const provedParts = (found) => (found.document ? ofDocument(found) : ofBill(found));

function ofDocument(found) {
  const { document: paper, member, isConfirmed } = found;
  // A forger must not pass as an older document by leaving the recipient's proof out.
  const isOmitted = found.needsRecipient && paper.recipient.state === "unproved";
  const recipient = isOmitted ? "omitted" : paper.recipient.state;
  const total = money(paper.total, paper.currency);
  const kind = paper.cancels ? "cancellation" : paper.purpose;
  const relation = paper.old && say(paper.cancels ? "takes_back" : "replaces", { old: paper.old });
  const isOpen = Object.keys(paper.open).length > 0 || paper.openQuantities.length > 0;
  const hasEnergy = paper.lines.some((line) => line.energyWh);
  let proved = paper.proved.charges ? "proved_charges" : hasEnergy ? "proved" : "proved_none";
  if (paper.lines.some(isTransfer)) proved = "proved_transfer";
  const isDoubtful = ["changed", "omitted"].includes(recipient);
  const isPartial = isOpen || isDoubtful;
  const title = isPartial ? "partly" : proved;
  // A code only shows what some ledger says.
  const fact = (text) => (isConfirmed ? text : say("claimed", { text }));
  const parties = paper.recipient.parties.map(({ name, iban, since }) =>
    fact(say(iban ? "recipient_iban" : "recipient_name", { name, iban, day: date(since) })));
  const whose = say("in_record", { name: paper.name, member });
  const summary = isConfirmed && !isPartial ? [confirmationBox(found)] : [
    verdict(isPartial ? "partly" : "proved by-code", say(title),
      isOmitted && instruction("do_not_pay_yet"),
      isOpen && say("partly_text"), isDoubtful && say(`recipient_${recipient}`),
      isConfirmed ? say("total_confirmed") : !isOpen && say("proved_text"), relation,
      // The check reads the data in the PDF, and a forger can print other figures on its page.
      say("compare", { total, name: paper.name })),
    element("p", { className: "due" }, say(kind, paper), element("strong", {}, total)),
    element("p", {}, `${paper.name} · ${days(paper.firstDay, paper.lastDay)}`),
  ];
  const limits = isConfirmed ? ["readings", "payments", "rates"] : ["readings", "account", "due", "rates"];
  return [
    ...summary,
    ...(isConfirmed ? unconfirmedParts(found, isPartial) : [dueNote(paper)]),
    ...parties.map((text) => element("p", { className: "recipient" }, text)),
    recipient === "unproved" && element("p", { className: "recipient" }, say("recipient_unproved")),
    element("h2", {}, say("who_vouches")),
    ...readingsTexts(paper.readings, fact)
      .map((text) => element("p", { className: "readings" }, text)),
    element("h2", {}, say("how")),
    sumTable(paper, total, isConfirmed),
    lineTable(paper.lines, paper.isInvoice ? -1n : 1n, paper.currency,
      (line) => shortDay(Number(line.start))),
    folded(say("limits"), element("ul", {}, ...limits.map((limit) =>
      element("li", {}, say(`limit_${limit}`))))),
    forExperts(found, [[say("member"), whose]]),
  ];
}

/** Explain why the amount to pay is not the total. The ledger's proof has no payments. */
function dueNote({ due, total, isInvoice, cancels, currency }) {
  if (due === total || cancels) return null;
  const label = say((due === 0n ? isInvoice : due > 0n === isInvoice) ? "pay" : "get");
  const amount = money(due < 0n ? -due : due, currency);
  return element("p", { className: "set-off" }, element("strong", {}, `${label}: ${amount}`),
    element("br", {}), say("set_off"));
}

/** Say who vouches for the readings, as far as the proof shows it. */
function readingsTexts({ confirmed, released, unconfirmed, witnesses, releasers }, fact) {
  const names = witnesses.join(", ");
  if (!confirmed && !released) return [say("readings_office")];
  if (!released && !unconfirmed) return [fact(say("readings_witness", { names }))];
  return [
    confirmed && fact(say("days_confirmed", { names, count: confirmed })),
    released && fact(say("days_released", { names: releasers.join(", "), count: released })),
    unconfirmed && say("days_unconfirmed", { count: unconfirmed }),
  ].filter(Boolean);
}

function sumTable(paper, total, isConfirmed) {
  const { parts, proved, currency, lines, energyWh, openQuantities } = paper;
  const hasOtherQuantity = (part) => openQuantities.some((open) => open.part === part);
  const rows = Object.entries(parts)
    .filter(([part, amount]) =>
      amount || proved[part] || hasOtherQuantity(part) || (part === "energy" && energyWh))
    .map(([part, amount]) => {
      const state = stateOf(part, paper, isConfirmed, hasOtherQuantity(part));
      const name = part === "energy" && lines.some(isTransfer) ? "transfer" : part;
      const showsWh = part === "energy" && energyWh && !hasOtherQuantity(part);
      const label = say(`part_${name}`) + (showsWh ? ` (${energy(energyWh)})` : "");
      return [element("span", {}, label, ...state), money(amount, currency)];
    });
  return table({ className: "sum" }, { rows, foot: [say("total"), total] });
}

/** Say which part of an amount the ledger proves. */
function stateOf(part, { parts, proved, open, old, currency }, isConfirmed, hasOtherQuantity) {
  const note = (className, text) => element("small", { className }, text);
  if (!(part in proved)) return [note("", say(isConfirmed ? "in_total" : `unproved_${part}`))];
  // Rounding can leave a few cents between them, which the proof does not confirm.
  const inRecords = money(proved[part], currency);
  const isSame = inRecords === money(parts[part], currency) && !hasOtherQuantity;
  const text = isSame ? say("is_proved") : say("proved_amount", { amount: inRecords });
  const notes = [note("yes", `✓ ${text}`)];
  if (part in open) {
    const amount = money(old ? open[part] : -open[part], currency);
    notes.push(note("open", say(old ? "open_replaced" : "open_elsewhere", { amount })));
  }
  if (hasOtherQuantity) notes.push(note("open", say("open_quantity")));
  return notes;
}

function ofBill(found) {
  const { member, bill, currency } = found;
  const about = { member, period: period(found.period.split(".")[0]) };
  const tone = found.isConfirmed ? "proved" : "proved by-code";
  const source = say(found.isConfirmed ? "confirmed_bill" : "proved_text");
  if (!bill) return [verdict(tone, say("absent", about), source), forExperts(found, [])];
  const sign = bill.total > 0n ? 1n : -1n;
  const total = money(sign * bill.total, currency);
  const rows = BILL_PARTS
    .filter(([, wh, amount]) => (wh && bill[wh]) || bill[amount])
    .map(([name, wh, amount]) =>
      [say(`bill_${name}`), wh ? energy(bill[wh]) : "", money(sign * bill[amount], currency)]);
  return [
    verdict(tone, say("bill_proved"), say("bill_proved_text"), source),
    element("p", { className: "due" },
      say(sign > 0n ? "get" : "pay"), element("strong", {}, total)),
    element("p", {}, `${member} · ${about.period}`),
    element("h2", {}, say("how")),
    table({ className: "sum" }, { rows, foot: [say("total"), "", total] }),
    lineTable(found.lines, sign, currency, (line) => (line.start ? time(Number(line.start)) : "")),
    forExperts(found, []),
  ];
}

/**
 * Lines of the ledger, folded.
 *
 * @param {bigint} sign what their amounts are multiplied by, so that they add to the total
 * @param {Function} when writes the time of a line
 */
function lineTable(lines, sign, currency, when) {
  if (!lines.length) return null;
  const isEuro = ["EUR", ""].includes(currency); // Hundredths have other names elsewhere.
  const rows = lines.map((line) => {
    // What is for the whole bill names itself.
    const name = isTransfer(line) ? "transfer" : `kind_${line.kind}`;
    const kind = element("small", {}, line.start ? say(name) : line.reference);
    const change = line.correction < 0n ? "taken_back" : "corrected";
    if (line.correction) kind.append(` · ${say(change)}`);
    const unit = isEuro ? 10_000 : 1_000_000;
    const price = line.twicePrice ? number(Number(line.twicePrice) / (2 * unit), [2, 6]) : "";
    return [
      element("span", {}, when(line), kind), energy(line.energyWh), price,
      money(sign * line.amount, currency, [2, 4]),
    ];
  });
  const head = ["when", "energy", "price", "amount"].map((name) => say(`column_${name}`));
  if (!isEuro) head[2] = `${currency}/kWh`;
  const title = say(lines.length === 1 ? "one_line" : "each_line", { count: lines.length });
  return folded(title, table({ className: "lines" }, { head, rows }));
}

function forExperts({ key, hash, height, lines }, more) {
  return folded(say("experts"), facts([
    ...more,
    [say("entry"), key],
    [say("record"), `${hash} (${say("block", { height })})`],
    [say("checked"), say("checked_lines", { count: lines.length })],
    [say("same_check"), `gridpact verify ${say("file_name")} --root ${hash}`],
  ]));
}
