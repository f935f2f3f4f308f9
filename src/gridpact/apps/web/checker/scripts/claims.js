// The values of a document that a partner compares with its ledger:
// `gridpact.community.views.proofs.claims` in a browser.

import { hex, textOf } from "./bytes.js";
import { must } from "./refusal.js";
import { sha256 } from "./sha256.js";
import { NANO_PER_CENT, haveSameSums, listNets, nameVat, requireAgreement, sum } from "./sums.js";

/** By type code: the factor that makes a total positive if the member receives it. */
const SIGNS = new Map([["380", -1n], ["381", 1n], ["389", 1n], ["261", -1n]]);
/** By kind: the type codes of a document and of its cancellation. */
const TYPES = { invoice: ["380", "381"], self_billed: ["389", "261"] };

export const compactIban = (iban) => iban.replace(/\s/g, "").toUpperCase();

/** Return the part of the total that is not due, in nano. */
function sumSettled(stored) {
  const reductions = stored.cancels ? [] : stored.write_off_reductions ?? [];
  const amounts = [
    stored.set_off?.cents, stored.account_cents, stored.paid_cents, stored.sent_cents,
    ...reductions.map(({ cents }) => -cents),
  ];
  return NANO_PER_CENT * sum(amounts.map((cents) => BigInt(cents ?? 0)));
}

/** Return a line of `document.json` in the units of the XML's rows. */
const toRow = ({ unit, quantity_milli, price_micro, net_cents, vat }) => ({
  unit,
  quantity: BigInt(quantity_milli) * 10n ** 6n,
  price: BigInt(price_micro) * 10n ** 3n,
  amount: BigInt(net_cents) * NANO_PER_CENT,
  vat: nameVat(vat.category, BigInt(vat.rate_permille) * 10n ** 8n),
});

// Lump sums are added up into one piece at a new price, so only their amounts compare.
const listQuantities = (rows) => rows.filter(({ unit }) => unit !== "piece")
  .map(({ unit, price, quantity }) => [`${unit} ${price}`, quantity]);

const areEqual = (texts, others) => texts.every((text, index) => text === (others[index] ?? ""));

/** Parse `document.json`, and reject it unless the invoice's XML says the same. */
function readStoredForm(attachment, paper) {
  let stored, agreements;
  try {
    stored = JSON.parse(textOf(attachment));
    const lines = stored.lines.map(toRow);
    const isAccountOf = (party, iban) => ["", compactIban(party.iban)].includes(compactIban(iban));
    agreements = {
      "its kind": paper.type === TYPES[stored.kind][stored.cancels ? 1 : 0],
      "its number": paper.number === stored.number,
      "the earlier document": paper.old === (stored.cancels || stored.replaces || ""),
      "its reference": paper.reference === stored.reference,
      "a date": areEqual([...paper.dates, paper.lastDay],
        [stored.issued, stored.due, stored.last_day].map((day) => day.replaceAll("-", ""))),
      "a name or an address": areEqual(paper.addresses, [stored.seller, stored.buyer]
        .flatMap(({ name, street, post_code, town }) => [name, street, post_code, town])),
      "its amounts": haveSameSums(listNets(paper.rows), listNets(lines)),
      "its quantities and prices": haveSameSums(listQuantities(paper.rows), listQuantities(lines)),
      "the amount due": paper.prepaid === sumSettled(stored),
      "an account": paper.payees.every((iban) => isAccountOf(stored.seller, iban))
        && isAccountOf(stored.buyer, paper.debtor),
    };
  } catch (error) {
    must(false, "contradiction", `its document.json cannot be read: ${error}`);
  }
  requireAgreement(paper, agreements);
  return stored;
}

/** Return the accounts that a document gives as the community's. */
function listAccounts(paper, stored) {
  if (stored) return [(paper.isInvoice ? stored.seller : stored.buyer).iban, stored.qr_iban ?? ""];
  return paper.isInvoice && (!paper.seller || paper.hasPayeeParty) ? [paper.payee] : [];
}

/**
 * Collect what a document claims. Nothing in the result is confirmed yet.
 *
 * @param paper the result of `documentOf`
 * @param {?Uint8Array} attachment the PDF's `document.json`
 */
export async function readClaims(paper, attachment) {
  const sign = SIGNS.get(paper.type);
  requireAgreement(paper, { "its kind": sign && (paper.old || !paper.cancels) });
  // A seller's invoice never has the attachment, so a forger could have added any.
  const stored = attachment && !paper.seller ? readStoredForm(attachment, paper) : null;
  const total = sign * paper.total;
  const isTotalDue = paper.due === paper.total && !(stored?.carried_forward || stored?.rehearsal);
  const isHigher = sign * paper.due < (total < 0n ? total : 0n);
  return {
    stored,
    total,
    due: sign * paper.due,
    dueKind: isHigher ? "higher" : isTotalDue ? "total" : "other",
    hash: stored && hex(await sha256(attachment)),
    accounts: listAccounts(paper, stored).map(compactIban).filter(Boolean),
  };
}
