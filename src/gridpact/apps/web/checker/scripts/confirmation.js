// The green box of a partner's page, and the notes on the values that it leaves out.
//
// The box must show nothing that a forger can change. So its values come from the proved ledger
// lines, from `document.json` if the ledger has its hash, or are named in the partner's answer.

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

/** Name a document by its `document.json`. */
function describeDocument(stored) {
  const isInvoice = stored.kind === "invoice";
  const hasPenalties = stored.lines.some(({ item }) => item === "penalty");
  const purpose = isInvoice ? (hasPenalties ? "penalties" : "invoice") : "credit";
  return element("p", {},
    element("strong", {}, say(stored.cancels ? "cancellation" : purpose, stored)),
    element("br"), (isInvoice ? stored.buyer : stored.seller).name,
    element("br"), days(stored.first_day, stored.last_day));
}

/** Ask the member to compare its energy, unless a witness has confirmed every day. */
function askForComparison({ readings, energyWh, isInvoice, cancels, seller }) {
  const isWitnessed = !readings.released && !readings.unconfirmed;
  if (isWitnessed || cancels || !energyWh) return null;
  const key = seller ? "compare_seller" : isInvoice ? "compare_bought" : "compare_sold";
  return say(key, { energy: energy(energyWh) });
}

/** Return the green box. */
export function confirmationBox(found) {
  const { document: paper, claims, confirmed } = found;
  const stored = confirmed.has("number") ? claims.stored : null;
  const label = nameAmount(found);
  const rows = mayOwe(found) ? listConfirmedAccounts(found) : [];
  if (label === "pay_now" && !rows.length) rows.push([say("account"), say("see_below")]);
  if (mayOwe(found) && confirmed.has("reference")) {
    rows.push([say("reference"), inGroups(stored.reference)]);
  }
  return verdict("proved", say("confirmed"),
    stored ? describeDocument(stored) : say("period", { period: found.period.split(".")[0] }),
    element("p", { className: "due" },
      say(label), element("strong", {}, money(absolute(claims.total), paper.currency))),
    !confirmed.has("due") && !paper.cancels && say("due_below"),
    rows.length > 0 && facts(rows),
    label === "pay_now" && say("unless_debited"),
    stored?.cancels && say("takes_back", { old: stored.cancels }),
    stored?.replaces && say("replaces", { old: stored.replaces }),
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
  const name = say(paper.cancels ? "cancellation" : paper.purpose, paper);
  return aside("number", say("number_unconfirmed"), name, say("number_advice"));
}

/** Name the account to pay to as unconfirmed, if it is. */
function describeAccount(found) {
  const { document: paper, claims } = found;
  if (!mayOwe(found) || listConfirmedAccounts(found).length) return null;
  const iban = claims.accounts[0] ?? (paper.isInvoice ? compactIban(paper.payee) : "");
  const named = iban ? inGroups(iban) : say("account_none");
  return aside("account", say("account_unconfirmed"), named, say("account_advice"));
}

/** Return the notes on the values that matter for a payment, and that are not confirmed. */
export function unconfirmedParts(found, isPartial) {
  // Without the green box, nothing else would show a confirmed account.
  const accounts = isPartial && mayOwe(found) ? listConfirmedAccounts(found) : [];
  const notes = [describeDue, describeAccount, describeNumber].map((describe) => describe(found));
  return [accounts.length > 0 && facts(accounts), ...notes];
}
