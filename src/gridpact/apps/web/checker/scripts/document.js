// What a document says, next to what its proof has: `gridpact.apps.cli.proofs.invoice_text` in a browser.

import { findExcessQuantities, signedWh } from "./quantities.js";
import { checkNote, rateDays } from "./readings.js";
import { must } from "./refusal.js";
import { NANO_PER_CENT, absolute, nameVat, requireSums, sum } from "./sums.js";
import { NumberReader, findAll, first, parsed, readable, say } from "./xml.js";

const INVOICES = ["380", "381"], CANCELLATIONS = ["381", "261"];
/** The document of each kind of line; a premium goes by its direction. */
const PURPOSES = {
  1: "invoice", 2: "credit", 3: "invoice", 4: "invoice", 5: "credit", 10: "invoice",
  11: "penalties",
};
const PREMIUM = 14n, ENERGY_KINDS = [1n, 2n];
const UNITS = new Map([["KWH", "kWh"], ["KGM", "kg"], ["MON", "month"], ["C62", "piece"]]);
const ADDRESS = ["Name", "LineOne", "PostcodeCode", "CityName"];
const SETTLEMENT = "ApplicableHeaderTradeSettlement";
const TOTALS = "SpecifiedTradeSettlementHeaderMonetarySummation";

const partOf = (isEnergy, isEarly) => (isEarly ? "corrections" : isEnergy ? "energy" : "charges");

/** Return the document of a ledger line, as `gridpact.community.billing.bill_items` does. */
function purposeOf({ start, kind, reference }) {
  if (!start) return "";
  if (kind !== PREMIUM) return PURPOSES[kind];
  return reference.endsWith("-received") ? "credit" : "invoice";
}

function readVat(element, numbers) {
  const percent = numbers.read(element, "RateApplicablePercent", "0"); // Category O has no rate.
  return { percent, vat: nameVat(say(element, "CategoryCode"), percent) };
}

function readRow(element, firstDay, numbers) {
  const start = say(element, "BillingSpecifiedPeriod/DateTimeString");
  const unit = UNITS.get(first(element, "BilledQuantity")?.getAttribute("unitCode"));
  readable(unit, "a row has an unknown unit");
  const item = say(element, "SellerAssignedID") || (unit === "kWh" ? "energy" : "");
  return {
    item, start, unit, ...readVat(element, numbers),
    part: item ? partOf(item === "energy", start && start < firstDay) : "fee",
    amount: numbers.read(element, "LineTotalAmount"),
    quantity: numbers.read(element, "BilledQuantity"),
    price: numbers.read(element, "NetPriceProductTradePrice/ChargeAmount"),
  };
}

/** Read every amount, quantity and rate of a document; `parts` are the sums within its total. */
function readNumbers(tree, firstDay) {
  const numbers = new NumberReader(tree);
  const rows = findAll(tree, "IncludedSupplyChainTradeLineItem")
    .map((element) => readRow(element, firstDay, numbers));
  const parts = { energy: 0n, charges: 0n, corrections: 0n, fee: 0n };
  for (const { part, amount } of rows) parts[part] += amount;
  parts.vat = numbers.read(tree, "TaxTotalAmount", "0");
  const stated = {
    rows, parts,
    netTotals: [`${TOTALS}/LineTotalAmount`, "TaxBasisTotalAmount"]
      .map((path) => numbers.read(tree, path)),
    vatGroups: findAll(tree, `${SETTLEMENT}/ApplicableTradeTax`).map((element) => ({
      ...readVat(element, numbers),
      basis: numbers.read(element, "BasisAmount"),
      amount: numbers.read(element, "CalculatedAmount"),
    })),
    total: numbers.read(tree, "GrandTotalAmount"),
    prepaid: numbers.read(tree, "TotalPrepaidAmount", "0"),
    due: numbers.read(tree, "DuePayableAmount"),
  };
  numbers.requireAllRead();
  return stated;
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
  const payee = first(tree, "PayeeTradeParty") ? "" : "PayeePartyCreditorFinancialAccount";
  if (!isInvoice) return [party("seller", member, "SellerTradeParty", payee)];
  const buyer = party("buyer", member, "BuyerTradeParty", "PayerPartyDebtorFinancialAccount");
  return seller ? [buyer, party("seller", seller, "SellerTradeParty", payee)] : [buyer];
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
 *   `open`: what of `proved` is not as in `parts`; `openQuantities`: the same for kWh and kg;
 *   `lines`: those of the bill that it is about
 */
export function documentOf(xml, proved, ledgerCurrency = "", sources = [], entries = new Map()) {
  const tree = parsed(xml);
  const type = say(tree, "ExchangedDocument/TypeCode");
  const number = say(tree, "ExchangedDocument/ID");
  const old = say(tree, "InvoiceReferencedDocument/IssuerAssignedID");
  const period = `${SETTLEMENT}/BillingSpecifiedPeriod`;
  const firstDay = say(tree, `${period}/DateTimeString`);
  const currency = say(tree, "InvoiceCurrencyCode");
  readable(/^[A-Z]{3}$/.test(currency) && ["", currency].includes(ledgerCurrency),
    `wrong currency '${currency}'`);
  const money = (amount) => `${(Number(amount) / 1e9).toFixed(2)} ${currency}`;
  const stated = readNumbers(tree, firstDay);
  const { rows, parts, total } = stated;
  const sumOfParts = sum(Object.values(parts));
  must(sumOfParts === total, "other-total",
    `the parts of ${number} are ${money(sumOfParts)}, but its total is ${money(total)}`);
  must(firstDay === beginning(proved.period), "other-period",
    `${number} begins on ${firstDay}, but its proof is for ${proved.period}`);

  const isInvoice = INVOICES.includes(type);
  const hasPenalties = rows.some(({ item }) => item === "penalty");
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
  const rowDays = rows.map(({ start }) => start);
  const lastMonth = [lastDay || "999912", firstDay, ...rowDays].sort().pop().slice(0, 6);
  const linesOf = (bill) => bill.lines.filter((line) =>
    purposeOf(line) === purpose && dayOf(line).slice(0, 6) <= lastMonth
      && (beginning(bill.period) >= firstDay || dayOf(line) >= firstDay));
  const lines = [...bills.values()].flatMap(linesOf);
  const partOfLine = (line) => partOf(ENERGY_KINDS.includes(line.kind), dayOf(line) < firstDay);
  for (const line of lines) shown[partOfLine(line)] += isInvoice ? -line.amount : line.amount;
  // Each row is rounded to cents. The ledger sets a limit, so that empty rows gain nothing.
  const tolerance = BigInt(Math.min(rows.length, lines.length + 1)) * NANO_PER_CENT;
  const open = {};
  for (const [part, amount] of Object.entries(shown)) {
    const other = parts[part] - amount;
    if (absolute(other) >= tolerance) open[part] = other;
  }
  must(!("energy" in open) || old, "other-energy",
    `the energy on ${number} is ${money(parts.energy)}, ` +
      `but the ledger has ${money(shown.energy)}`,
    { here: parts.energy, there: shown.energy, currency });
  must(!("charges" in open) || old, "other-charges",
    `the sum of grid or market charges on ${number} is ${money(parts.charges)}, ` +
      `but the ledger has ${money(shown.charges)}`,
    { here: parts.charges, there: shown.charges, currency });
  const openQuantities = findExcessQuantities(rows, lines, partOfLine);
  const wrong = openQuantities.find(({ part }) => part !== "corrections");
  must(!wrong || old, "other-quantity", `a quantity on ${number} is not the ledger's: ` +
    `${wrong?.item} differs by ${(Number(wrong?.quantity) / 1e9).toFixed(3)} ${wrong?.unit}`);
  requireSums({ number, ...stated });
  const billed = [...bills.values()].flatMap((bill) =>
    linesOf(bill).map((line) => [bill.period, dayOf(line)]));
  const readings = rateDays(billed, entries, proved.period);
  for (const note of findAll(tree, "IncludedNote")) {
    if (say(note, "SubjectCode") === "AAI") checkNote(say(note, "Content"), readings, number, old);
  }
  return {
    ...stated, number, isInvoice, purpose, old, firstDay, proved: shown, open, lines, currency,
    name: say(tree, `${isInvoice ? "Buyer" : "Seller"}TradeParty/Name`),
    cancels: CANCELLATIONS.includes(type),
    parties: partiesOf(tree, isInvoice, proved.member, seller),
    addresses: ["SellerTradeParty", "BuyerTradeParty"].flatMap((party) =>
      ADDRESS.map((field) => say(tree, `${party}/${field}`))),
    dates: ["ExchangedDocument/IssueDateTime", "DueDateDateTime"]
      .map((path) => say(tree, `${path}/DateTimeString`)),
    payees: findAll(tree, "PayeePartyCreditorFinancialAccount/IBANID").map((iban) => iban.textContent),
    reference: say(tree, "PaymentReference"),
    payee: say(tree, "PayeePartyCreditorFinancialAccount/IBANID"),
    debtor: say(tree, "PayerPartyDebtorFinancialAccount/IBANID"),
    hasPayeeParty: Boolean(first(tree, "PayeeTradeParty")),
    energyWh: sum(lines.filter((line) => partOfLine(line) === "energy").map(signedWh)),
    type, seller, lastDay, openQuantities, readings,
  };
}
