// Whether a document names the persons whose salted hashes the ledger has for its members.

import { bytesOf, fromBase64, same, textOf } from "./bytes.js";
import { provedEntry, readProof } from "./proof.js";
import { must } from "./refusal.js";
import { sha256 } from "./sha256.js";
import { decode, hash, natural, struct } from "./wire.js";

const IDENTITY = struct({
  name: hash, iban: hash, vat: hash, nameSince: natural, ibanSince: natural, vatSince: natural,
});

/** Return the time since which the ledger has a party's details; null if they differ. */
async function compare(party, attached, blockHash) {
  const read = await readProof(fromBase64(attached.proof));
  const { key, value } = await provedEntry(read);
  must(read.hash === blockHash && key === `identity/${party.member}` && value, "forged",
    `the proof of the recipient is not that of ${party.member} in this block`);
  const identity = decode(IDENTITY, value, `'${key}'`);
  let since = 0;
  for (const field of party.iban ? ["name", "iban"] : ["name"]) {
    const text = bytesOf(party[field].replace(/[ \t\r\n]/g, ""));
    const opening = fromBase64(attached[field] ?? "");
    // A longer opening could hide the beginning of the true name.
    if (opening.length !== 32 || !same(await sha256(opening, text), identity[field])) return null;
    since = Math.max(since, Number(identity[`${field}Since`]));
  }
  return since;
}

/**
 * Compare a document's parties with the attachment `recipient.json`.
 *
 * @returns `state` for the whole document, and the proved `parties` with their `since`
 */
export async function checkRecipient(paper, attachment, blockHash) {
  const attached = attachment ? JSON.parse(textOf(attachment)) : {};
  let state = "proved";
  const parties = [];
  for (const party of paper.parties.filter(({ role }) => attached[role])) {
    const since = await compare(party, attached[party.role], blockHash);
    // A replacement has the original's block, and a corrected name is a usual reason for one.
    must(since !== null || paper.old, "other-recipient",
      `the name or IBAN on ${paper.number} is not the one that the ledger has for ${party.member}`);
    if (since === null) state = "changed";
    else parties.push({ ...party, since });
  }
  if (state === "proved" && parties.length < paper.parties.length) state = "unproved";
  return { state, parties };
}
