// What a document says, next to what its proof has: `gridpact.apps.cli.proofs.invoice_text` in a browser.

import { checkNote, rateDays } from "./readings.js";
import { must } from "./refusal.js";

const INVOICES = ["380", "381"], CANCELLATIONS = ["381", "261"];
/** The document of each kind of line; a premium goes by its direction. */
const PURPOSES = {
  1: "invoice", 2: "credit", 3: "invoice", 4: "invoice", 5: "credit", 10: "invoice",
  11: "penalties",
};
const PREMIUM = 14n, ENERGY_KINDS = [1n, 2n];
export const NANO_PER_CENT = 10n ** 7n;

function readable(holds, what) {
  must(holds, "unreadable", `the invoice data cannot be read: ${what}`);
}

function parsed(xml) {
  // Bytes that are no UTF-8 become a character that no amount has.
  const text = new TextDecoder().decode(xml);
  const tree = new DOMParser().parseFromString(text, "application/xml");
  readable(!tree.querySelector("parsererror"), "not XML");
  readable(!tree.doctype, "a document type");
  return tree;
}

/** Find the first element below `element` that has these names, one below the other. */
function first(element, [name, ...names]) {
  for (const found of element.getElementsByTagNameNS("*", name)) {
    const inner = names.length ? first(found, names) : found;
    if (inner) return inner;
  }
  return null;
}

/** Return the text that an element begins with; a comment is none. */
function say(element, path) {
  const start = first(element, path.split("/"))?.firstChild;
  return start instanceof Text ? start.data : "";
}

function nano(text) {
  const parts = /^(-?)(\d{1,12})(?:\.(\d{1,9}))?$/.exec(text);
  readable(parts, `'${text}' is no amount`);
  const [, sign, units, fraction = ""] = parts;
  return BigInt(`${sign}${units}${fraction.padEnd(9, "0")}`);
}

const partOf = (isEnergy, isEarly) => (isEarly ? "corrections" : isEnergy ? "energy" : "charges");

/** Return the document of a ledger line, as `gridpact.community.billing.bill_items` does. */
function purposeOf({ start, kind, reference }) {
  if (!start) return "";
  if (kind !== PREMIUM) return PURPOSES[kind];
  return reference.endsWith("-received") ? "credit" : "invoice";
}

/** Add up the rows by what they are for. */
function partsOf(rows, firstDay) {
  const parts = { energy: 0n, charges: 0n, corrections: 0n, fee: 0n };
  for (const row of rows) {
    const start = say(row, "BillingSpecifiedPeriod/DateTimeString");
    const quantity = first(row, ["BilledQuantity"]);
    const isEnergy = quantity?.getAttribute("unitCode") === "KWH";
    const item = say(row, "SellerAssignedID") || (isEnergy ? "energy" : "");
    const part = item ? partOf(item === "energy", start && start < firstDay) : "fee";
    parts[part] += nano(say(row, "LineTotalAmount"));
  }
  return parts;
}

const dayOf = (line) =>
  new Date(1000 * Number(line.start)).toISOString().slice(0, 10).replaceAll("-", "");

/** The first day of a billing period: `2026-11`, `2026-q4`, `2026`, `2026-11.from-m4`. */
function beginning(period) {
  const [, year, quarter, number = "1"] =
    /^(\d{4})(?:-(q?)(\d\d?))?(?:\.from-\w+)?$/.exec(period) ?? [];
  const month = quarter ? 3 * number - 2 : number;
  return `${year}${String(month).padStart(2, "0")}01`;
}

/** The seller of a bill such as `2026-11.from-m4`; empty for a bill from the community. */
const sellerOf = (bill) => /\.from-(\w+)$/.exec(bill.period)?.[1] ?? "";

/** Return the members that a document names: one, or both parties of a seller's invoice. */
function partiesOf(tree, isInvoice, member, seller) {
  const party = (role, id, element, account) => ({
    role, member: id, name: say(tree, `${element}/Name`),
    iban: account && say(tree, `${account}/IBANID`),
  });
  // With a payee of its own, the account is the organiser's.
  const payee = first(tree, ["PayeeTradeParty"]) ? "" : "PayeePartyCreditorFinancialAccount";
  if (!isInvoice) return [party("seller", member, "SellerTradeParty", payee)];
  const buyer = party("buyer", member, "BuyerTradeParty", "PayerPartyDebtorFinancialAccount");
  return seller ? [buyer, party("seller", seller, "SellerTradeParty", payee)] : [buyer];
}

/** Return the period's energy between members on the ledger, in Wh. */
const provedWh = (lines, firstDay) => lines
  .filter((line) => ENERGY_KINDS.includes(line.kind) && dayOf(line) >= firstDay)
  .reduce((wh, line) => wh + (line.correction < 0n ? -line.energyWh : line.energyWh), 0n);

/** Return the period's energy on a seller's invoice, less that on the ledger, in Wh. */
function unprovedWh(rows, lines, firstDay) {
  let wh = 0n;
  for (const row of rows) {
    const start = say(row, "BillingSpecifiedPeriod/DateTimeString") || firstDay;
    const isEnergy = first(row, ["BilledQuantity"])?.getAttribute("unitCode") === "KWH";
    if (isEnergy && start >= firstDay) wh += nano(say(row, "BilledQuantity")) / 10n ** 6n;
  }
  return wh - provedWh(lines, firstDay);
}

/**
 * Compare a document with its proved bill.
 *
 * @param {Uint8Array} xml the invoice that is in the PDF
 * @param proved what `billOf` returned
 * @param {string} ledgerCurrency empty if the proof does not include the genesis file
 * @param sources proved bills of a former period length that hold days of the document
 * @param {Map} entries the days of the proved provenance entries, by their keys
 * @returns its facts; `parts` as the document has them, `proved` as the ledger has them, and
 *   `open`: what of `proved` is not as in `parts`; `lines`: those of the bill that it is about
 */
export function documentOf(xml, proved, ledgerCurrency = "", sources = [], entries = new Map()) {
  const tree = parsed(xml);
  const type = say(tree, "ExchangedDocument/TypeCode");
  const number = say(tree, "ExchangedDocument/ID");
  const old = say(tree, "InvoiceReferencedDocument/IssuerAssignedID");
  const period = "ApplicableHeaderTradeSettlement/BillingSpecifiedPeriod";
  const firstDay = say(tree, `${period}/DateTimeString`);
  const currency = say(tree, "InvoiceCurrencyCode");
  readable(/^[A-Z]{3}$/.test(currency) && ["", currency].includes(ledgerCurrency),
    `wrong currency '${currency}'`);
  const money = (amount) => `${(Number(amount) / 1e9).toFixed(2)} ${currency}`;
  const rows = [...tree.getElementsByTagNameNS("*", "IncludedSupplyChainTradeLineItem")];
  const parts = partsOf(rows, firstDay);
  parts.vat = nano(say(tree, "TaxTotalAmount") || "0");
  const total = nano(say(tree, "GrandTotalAmount"));
  const sum = Object.values(parts).reduce((before, amount) => before + amount, 0n);
  must(sum === total, "other-total",
    `the parts of ${number} are ${money(sum)}, but its total is ${money(total)}`);
  must(firstDay === beginning(proved.period), "other-period",
    `${number} begins on ${firstDay}, but its proof is for ${proved.period}`);

  const isInvoice = INVOICES.includes(type);
  const hasPenalties = rows.some((row) => say(row, "SellerAssignedID") === "penalty");
  const purpose = isInvoice ? (hasPenalties ? "penalties" : "invoice") : "credit";
  const shown = { energy: 0n, charges: 0n, corrections: 0n };
  must(sources.every((bill) => bill.member === proved.member), "forged",
    `${number} contains the proof of another member's bill`);
  const seller = /^\d{4}-(m\d+)-\d{4,7}$/.exec(number)?.[1] ?? "";
  must([...sources, proved].every((bill) => sellerOf(bill) === seller), "forged",
    `${number} contains the proof of another seller's bill`);
  const bills = new Map([...sources, proved].map((bill) => [bill.period, bill]));
  // After a change of the period length, a bill can also hold days of other documents.
  const lastDay = say(tree, `${period}/EndDateTime/DateTimeString`);
  const rowDays = rows.map((row) => say(row, "BillingSpecifiedPeriod/DateTimeString"));
  const lastMonth = [lastDay || "999912", firstDay, ...rowDays].sort().pop().slice(0, 6);
  const linesOf = (bill) => bill.lines.filter((line) =>
    purposeOf(line) === purpose && dayOf(line).slice(0, 6) <= lastMonth
      && (beginning(bill.period) >= firstDay || dayOf(line) >= firstDay));
  const lines = [...bills.values()].flatMap(linesOf);
  for (const line of lines) {
    const part = partOf(ENERGY_KINDS.includes(line.kind), dayOf(line) < firstDay);
    shown[part] += isInvoice ? -line.amount : line.amount;
  }
  const cents = BigInt(rows.length) * NANO_PER_CENT; // each row is rounded
  const open = {};
  for (const [part, amount] of Object.entries(shown)) {
    const other = parts[part] - amount;
    if (other >= cents || -other >= cents) open[part] = other;
  }
  must(!("energy" in open) || old, "other-energy",
    `the energy on ${number} is ${money(parts.energy)}, ` +
      `but the ledger has ${money(shown.energy)}`,
    { here: parts.energy, there: shown.energy, currency });
  must(!("charges" in open) || old, "other-charges",
    `the sum of grid or market charges on ${number} is ${money(parts.charges)}, ` +
      `but the ledger has ${money(shown.charges)}`,
    { here: parts.charges, there: shown.charges, currency });
  // Amounts alone prove nothing about a gift.
  const openWh = seller ? unprovedWh(rows, lines, firstDay) : 0n;
  must(!openWh || old, "other-quantity",
    `the energy on ${number} differs by ${openWh} Wh from the ledger`);
  const billed = [...bills.values()].flatMap((bill) =>
    linesOf(bill).map((line) => [bill.period, dayOf(line)]));
  const readings = rateDays(billed, entries, proved.period);
  for (const note of tree.getElementsByTagNameNS("*", "IncludedNote")) {
    if (say(note, "SubjectCode") === "AAI") checkNote(say(note, "Content"), readings, number, old);
  }
  return {
    number, isInvoice, purpose, old, firstDay, total, parts, proved: shown, open, lines, currency,
    name: say(tree, `${isInvoice ? "Buyer" : "Seller"}TradeParty/Name`),
    cancels: CANCELLATIONS.includes(type),
    parties: partiesOf(tree, isInvoice, proved.member, seller),
    due: nano(say(tree, "DuePayableAmount") || say(tree, "GrandTotalAmount")),
    reference: say(tree, "PaymentReference"),
    payee: say(tree, "PayeePartyCreditorFinancialAccount/IBANID"),
    debtor: say(tree, "PayerPartyDebtorFinancialAccount/IBANID"),
    hasPayeeParty: Boolean(first(tree, ["PayeeTradeParty"])),
    energyWh: provedWh(lines, firstDay),
    type, seller, lastDay, openWh, readings,
  };
}
