// Only in the page of a partner's server: the partner's own ledger takes the place of the code.

import { hex } from "./bytes.js";
import { check } from "./check.js";
import { checkWith } from "./page.js";
import { must } from "./refusal.js";
import { askServer } from "./served.js";
import { sha256 } from "./sha256.js";

/** The reasons for the server's findings on a block, and for those on a document. */
const BLOCK_REASONS = {
  behind: "not-yet", before: "too-old", "other-ledger": "other-ledger",
  "other-block": "other-block", "ended-ledger": "ended-ledger", "early-block": "early-block",
};
const DOCUMENT_REASONS = {
  "other-total": "never-issued", "other-account": "other-account", "other-content": "other-content",
  "no-attachment": "no-attachment", "not-yet": "not-yet", cancelled: "cancelled",
};

function addClaims(query, paper, claims) {
  query.set("total_nano", claims.total);
  query.set("currency", paper.currency);
  query.set("number", paper.number);
  query.set("due", claims.dueKind);
  if (paper.old) query.set(paper.cancels ? "cancels" : "replaces", paper.old);
  if (claims.hash) query.set("document_hash", claims.hash);
  for (const account of claims.accounts) query.append("account", account);
}

/** Ask the server about the block, the bill and the document. No name or reading is sent. */
async function lookUp({ record, hash, key, lastLine, document: paper, claims }) {
  const query = new URLSearchParams({
    ledger: hex(record.genesis), height: record.height, block_hash: hash, time_s: record.time,
  });
  if (paper) {
    query.set("last_day", [paper.firstDay, paper.lastDay].sort().pop()
      .replace(/^(\d{4})(\d\d)/, "$1-$2-"));
    query.set("bill", key);
    if (lastLine) query.set("last_line", hex(await sha256(lastLine.salt, lastLine.data)));
    addClaims(query, paper, claims);
  }
  const { status, finding, needs_recipient: needsRecipient, document: state, confirmed } =
    await askServer("check/block", query);
  must(status !== 400, "unreadable", "its block, period, number or account is malformed");
  must(state !== "erased", "erased", `the member of ${key} was erased`);
  must(finding === "confirmed", BLOCK_REASONS[finding] ?? "no-answer",
    `block ${record.height} (${hash}) of the ledger ${hex(record.genesis)}: ${finding ?? "no answer"}`);
  must(!paper || state === "issued", DOCUMENT_REASONS[state] ?? "unknown-total",
    `${paper?.number} on ${key}: ${state}`);
  if (paper) requireComplete(paper, needsRecipient);
  return { confirmedBy: "partner", confirmed: new Set(confirmed) };
}

/** Confirm no document that states more than its proofs show, although its total was issued. */
function requireComplete({ number, open, openQuantities, recipient: { state } }, needsRecipient) {
  // A forger must not pass as an older document by leaving the recipient's proof out.
  must(!needsRecipient || state !== "unproved", "no-recipient", `${number} does not prove its recipient`);
  must(state !== "changed", "changed-recipient", `${number} has another recipient than its original`);
  must(!Object.keys(open).length && !openQuantities.length, "corrected",
    `${number} has an amount or a quantity that is not in its proof`);
}

checkWith(async (data) => {
  const found = await check(data, null);
  return { ...found, ...(await lookUp(found)) };
});
