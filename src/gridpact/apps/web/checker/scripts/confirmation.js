// The green box of a confirmed document, and a partner's notes on the values that it leaves out.
//
// The box must show nothing that a forger can change. The office confirms the whole file. At a
// partner, its values come from the proved ledger lines, agree with a `document.json` whose hash
// the ledger has, or are named in the partner's answer.

import { compactIban } from "./claims.js";
import { element, facts, verdict } from "./elements.js";
import { absolute } from "./sums.js";
import { days, energy, money, say } from "./words.js";

const inGroups = (code) => code.replace(/(.{4})(?=.)/g, "$1 ");

/** Whether the document can make the member pay, so that the payee's account matters. */
function mayOwe({ document: paper, claims: { stored, due } }) {
  if (paper.cancels) return false;
  // Without `document.json`, a forger chooses the amount due, which must not change the box.
  return stored ? due < 0n && !(stored.carried_forward || stored.rehearsal) : paper.isInvoice;
}

/** Return the confirmed accounts to which the member may pay: pairs of a label and an IBAN. */
function listConfirmedAccounts({ document: paper, claims, confirmed }) {
  if (confirmed.has("account")) {
    return claims.accounts.map((iban, index) =>
      [say(index ? "account_qr" : "account_community"), inGroups(iban)]);
  }
  return paper.recipient.parties
    .filter(({ role, iban }) => paper.isInvoice && role === "seller" && iban)
    .map(({ iban }) => [say("account_seller"), inGroups(compactIban(iban))]);
}

/** Return the key of the words above the amount. Only an invoice ever asks for a payment. */
function nameAmount({ claims: { total, stored }, confirmed }) {
  if (total === 0n) return "total";
  if (confirmed.has("due") && total > 0n) return "you_receive";
  if (confirmed.has("due") && stored.kind === "invoice") return "pay_now";
  return total > 0n ? "total_credited" : "total_charged";
}

export const nameDocument = (paper) => say(paper.cancels ? "cancellation" : paper.purpose, paper);

export const describeRelation = ({ old, cancels }) =>
  (old ? [say(cancels ? "takes_back" : "replaces", { old })] : []);

const identify = (paper) =>
  element("p", {}, element("strong", {}, nameDocument(paper)),
    element("br"), paper.name, element("br"), days(paper.firstDay, paper.lastDay));

const showAmount = (label, { claims, document: paper }) =>
  element("p", { className: "due" },
    say(label), element("strong", {}, money(absolute(claims.total), paper.currency)));

/** Return the box of a file that the office has issued. Its printed page says how to pay. */
export const officeBox = (found) =>
  verdict("confirmed", say("confirmed"), say("issued_file"), identify(found.document),
    showAmount(nameAmount({ ...found, confirmed: new Set() }), found),
    ...describeRelation(found.document));

/** Ask the member to compare its energy, unless a witness has confirmed every day. */
function askForComparison({ readings, energyWh, isInvoice, cancels, seller }) {
  const isWitnessed = !readings.released && !readings.unconfirmed;
  if (isWitnessed || cancels || !energyWh) return null;
  const key = seller ? "compare_seller" : isInvoice ? "compare_bought" : "compare_sold";
  return say(key, { energy: energy(energyWh) });
}

function partnerBox(found) {
  const { document: paper, claims, confirmed } = found;
  const stored = confirmed.has("number") ? claims.stored : null;
  const label = nameAmount(found);
  const rows = mayOwe(found) ? listConfirmedAccounts(found) : [];
  if (label === "pay_now" && !rows.length) rows.push([say("account"), say("see_below")]);
  if (mayOwe(found) && confirmed.has("reference")) {
    rows.push([say("reference"), inGroups(stored.reference)]);
  }
  return verdict("confirmed", say("confirmed"),
    stored ? identify(paper) : say("period", { period: found.period.split(".")[0] }),
    showAmount(label, found),
    !confirmed.has("due") && !paper.cancels && say("due_below"),
    rows.length > 0 && facts(rows),
    label === "pay_now" && say("unless_debited"),
    ...(stored ? describeRelation(paper) : []),
    askForComparison(paper),
    // The check reads the data in the PDF, and a forger can print other figures on its page.
    element("p", { className: "caution" }, say("compare_print")));
}

/** A note below the box, with a value as the office states it, and advice on checking it. */
const aside = (className, title, value, advice) =>
  element("div", { className: `aside ${className}` }, element("h3", {}, title),
    element("p", {}, element("strong", {}, value)), element("p", { className: "note" }, advice));

/** Name the amount due as the office's statement, unless the partner has confirmed it. */
function describeDue({ document: paper, claims: { due, stored }, confirmed }) {
  if (confirmed.has("due") || paper.cancels) return null;
  const amount = money(absolute(due), paper.currency);
  let text = say(due === 0n ? "due_none" : due < 0n ? "due_owed" : "due_received", { amount });
  if (stored?.carried_forward) text = say("due_carried", { amount });
  if (stored?.rehearsal) text = say("due_none");
  return aside("set-off", say("due_unconfirmed"), text, say("due_reason"));
}

/** Name the number as unconfirmed, if it is. The same bill could then come under a second one. */
function describeNumber({ document: paper, confirmed }) {
  if (confirmed.has("number")) return null;
  return aside("number", say("number_unconfirmed"), nameDocument(paper), say("number_advice"));
}

/** Name the account to pay to as unconfirmed, if it is. */
function describeAccount(found) {
  const { document: paper, claims } = found;
  if (!mayOwe(found) || listConfirmedAccounts(found).length) return null;
  const iban = claims.accounts[0] ?? (paper.isInvoice ? compactIban(paper.payee) : "");
  const named = iban ? inGroups(iban) : say("account_none");
  return aside("account", say("account_unconfirmed"), named, say("account_advice"));
}

/** Return a partner's box, and notes on the values of a payment that only the office states. */
export const partnerParts = (found) =>
  [partnerBox, describeDue, describeAccount, describeNumber].map((describe) => describe(found));
