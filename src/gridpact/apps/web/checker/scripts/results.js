// A check's result in words. It is one of three: confirmed by a named party, not confirmed, or
// rejected. Only a confirmed result shows an amount in its box.

import { describeRelation, nameDocument, officeBox, partnerParts } from "./confirmation.js";
import { element, facts, folded, table, verdict } from "./elements.js";
import { date, days, energy, money, number, period, say, shortDay, time } from "./words.js";

/** Reasons that ask for other input, and say nothing about the file. */
const PROMPTS = ["no-file", "no-code", "code-form", "no-hash", "mistyped", "no-document", "no-crypto"];
/** Reasons that prove no forgery. Any other reason rejects the file. */
const UNCONFIRMED = [
  "no-pdf", "no-proof", "resaved", "other-kind", "supply-contract", "newer", "no-answer",
  "not-issued", "not-yet", "too-old", "erased", "unknown-total", "cancelled", "other-account",
  "other-content", "no-attachment", "no-recipient", "changed-recipient", "corrected",
];
const isAtPartner = !document.getElementById("code");
/** Of a bill: words, field of the energy, field of the amount. */
const BILL_PARTS = [
  ["purchases", "boughtWh", "purchases"], ["sales", "soldWh", "sales"], ["fees", null, "fees"],
  ["lost_deposits", null, "lostDeposits"], ["grid_import", "gridImportWh", "gridImport"],
  ["grid_export", "gridExportWh", "gridExport"],
];

/** A bargain's transfer has the kind of a sale, but no energy. */
const isTransfer = (line) => line.reference.endsWith(".transfer");

const cause = (text) => element("p", { className: "cause" }, text);

/** Say why nothing is proved, and what to do. */
export function refusalParts({ reason, message, values }) {
  const told = { ...values, groups: values.groups?.join(", ") };
  for (const name of ["here", "there"]) {
    if (name in values) told[name] = money(values[name], values.currency);
  }
  const title = say(`${reason}.title`, told), text = say(`${reason}.text`, told);
  if (PROMPTS.includes(reason)) return [verdict("prompt", title, text)];
  const tone = UNCONFIRMED.includes(reason) ? "unconfirmed" : "rejected";
  const advice = tone === "rejected" && say(isAtPartner ? "tell_partner" : "tell_office");
  return [
    verdict(tone, say(tone), cause(title), text, advice),
    folded(say("experts"), facts([["gridpact verify", message]])),
  ];
}

/** Show a file whose data agree with its proof. Anybody can make one, so a party must confirm it. */
export function provedParts(found) {
  const { confirmedBy, document: paper } = found;
  const details = (paper ? describeDocument(found) : describeBill(found)).filter(Boolean);
  if (!confirmedBy) {
    return [
      verdict("unconfirmed", say("unconfirmed"), cause(say("by_code")), say("by_code_advice")),
      folded(say("stated"), ...details),
    ];
  }
  if (!paper) return [verdict("confirmed", say("confirmed"), say("confirmed_bill")), ...details];
  const summary = confirmedBy === "office" ? [officeBox(found)] : partnerParts(found);
  return [...summary, folded(say("how"), ...details)];
}

function describeDocument(found) {
  const { document: paper, member, confirmedBy } = found;
  const paragraphs = (className, texts) => texts.map((text) => element("p", { className }, text));
  const parties = paper.recipient.parties.map(({ name, iban, since }) =>
    say(iban ? "recipient_iban" : "recipient_name", { name, iban, day: date(since) }));
  return [
    ...paragraphs("", [
      `${nameDocument(paper)} · ${paper.name} · ${days(paper.firstDay, paper.lastDay)}`,
      ...describeRelation(paper),
    ]),
    sumTable(paper),
    ...paragraphs("recipient", confirmedBy ? parties : []),
    element("h3", {}, say("who_vouches")),
    ...paragraphs("readings", readingsTexts(paper.readings)),
    lineTable(paper.lines, paper.isInvoice ? -1n : 1n, paper.currency,
      (line) => shortDay(Number(line.start))),
    forExperts(found, [[say("member"), say("in_record", { name: paper.name, member })]]),
  ];
}

/** Say who vouches for the readings, as far as the proof shows it. */
function readingsTexts({ confirmed, released, unconfirmed, witnesses, releasers }) {
  const names = witnesses.join(", ");
  if (!confirmed && !released) return [say("readings_office")];
  if (!released && !unconfirmed) return [say("readings_witness", { names })];
  return [
    confirmed && say("days_confirmed", { names, count: confirmed }),
    released && say("days_released", { names: releasers.join(", "), count: released }),
    unconfirmed && say("days_unconfirmed", { count: unconfirmed }),
  ].filter(Boolean);
}

function sumTable(paper) {
  const { parts, proved, currency, lines, energyWh, openQuantities } = paper;
  const hasOtherQuantity = (part) => openQuantities.some((open) => open.part === part);
  const rows = Object.entries(parts)
    .filter(([part, amount]) =>
      amount || proved[part] || hasOtherQuantity(part) || (part === "energy" && energyWh))
    .map(([part, amount]) => {
      const state = stateOf(part, paper, hasOtherQuantity(part));
      const name = part === "energy" && lines.some(isTransfer) ? "transfer" : part;
      const showsWh = part === "energy" && energyWh && !hasOtherQuantity(part);
      const label = say(`part_${name}`) + (showsWh ? ` (${energy(energyWh)})` : "");
      return [element("span", {}, label, ...state), money(amount, currency)];
    });
  return table({ className: "sum" }, { rows, foot: [say("total"), money(paper.total, currency)] });
}

/** Say which part of an amount the ledger proves. */
function stateOf(part, { parts, proved, open, old, currency }, hasOtherQuantity) {
  const note = (className, text) => element("small", { className }, text);
  if (!(part in proved)) return [];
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

function describeBill(found) {
  const { member, bill, currency } = found;
  const about = { member, period: period(found.period.split(".")[0]) };
  if (!bill) return [element("p", {}, say("absent", about)), forExperts(found, [])];
  const sign = bill.total > 0n ? 1n : -1n;
  const total = money(sign * bill.total, currency);
  const rows = BILL_PARTS
    .filter(([, wh, amount]) => (wh && bill[wh]) || bill[amount])
    .map(([name, wh, amount]) =>
      [say(`bill_${name}`), wh ? energy(bill[wh]) : "", money(sign * bill[amount], currency)]);
  return [
    element("p", { className: "due" },
      say(sign > 0n ? "get" : "pay"), element("strong", {}, total)),
    element("p", {}, `${member} · ${about.period}`),
    element("h3", {}, say("how")),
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
