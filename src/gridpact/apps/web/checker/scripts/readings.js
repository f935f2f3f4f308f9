// Who vouches for a document's readings: `gridpact.community.views.proofs.readings` in a browser.

import { must } from "./refusal.js";
import { decode, listOf, struct, text } from "./wire.js";

export const PROVENANCE = "provenance/";
const ENTRY = struct({
  days: listOf(struct({ day: text, witnesses: listOf(text), releasers: listOf(text) })),
});
const NOTE =
  /^readings confirmed=(\d{1,5}) released=(\d{1,5}) unconfirmed=(\d{1,5}) witnesses=([\w.,-]*)$/;
const UNCONFIRMED = 0, RELEASED = 1, CONFIRMED = 2;
const NOBODY = { witnesses: [], releasers: [] };

// The bills of all sellers share the entry of their period.
const keyOf = (bill) => PROVENANCE + bill.split(".from-")[0];
const rankOf = ({ witnesses, releasers }) =>
  (releasers.length ? RELEASED : witnesses.length ? CONFIRMED : UNCONFIRMED);

/** Read a proved provenance entry; return its days by their dates, such as 20261130. */
export function provenanceOf({ key, value }) {
  const { days } = decode(ENTRY, value, `'${key}'`);
  return new Map(days.map((item) => [item.day.replaceAll("-", ""), item]));
}

/**
 * Count the billed days by who accepted them. A day on several bills counts as on the weakest.
 *
 * @param billed a bill's name and a day, for each line
 * @param {Map} entries the results of `provenanceOf` by their keys
 * @param {string} own the document's own bill, all of whose recorded days count if nothing is billed
 */
export function rateDays(billed, entries, own) {
  const recorded = [...entries.get(keyOf(own))?.keys() ?? []].map((day) => [own, day]);
  const days = new Map();
  for (const [name, day] of [...(billed.length ? billed : recorded)].sort()) {
    const item = entries.get(keyOf(name))?.get(day) ?? NOBODY;
    if (!days.has(day) || rankOf(item) < rankOf(days.get(day))) days.set(day, item);
  }
  const select = (rank) => [...days.values()].filter((item) => rankOf(item) === rank);
  const names = (rank, field) => [...new Set(select(rank).flatMap((item) => item[field]))].sort();
  return {
    confirmed: select(CONFIRMED).length,
    released: select(RELEASED).length,
    unconfirmed: select(UNCONFIRMED).length,
    witnesses: names(CONFIRMED, "witnesses"),
    releasers: names(RELEASED, "releasers"),
  };
}

/** Reject a document whose note on its readings claims more than `rateDays` has found. */
export function checkNote(note, proved, number, isReplacement) {
  const parts = NOTE.exec(note);
  must(parts, "unreadable", "the invoice data cannot be read: wrong note on the readings");
  const [confirmed, released, unconfirmed] = parts.slice(1, 4).map(Number);
  const holds = parts[4].split(",").every((name) => !name || proved.witnesses.includes(name))
    && confirmed <= proved.confirmed
    && unconfirmed >= proved.unconfirmed
    && unconfirmed + released >= proved.unconfirmed + proved.released
    // A replacement can add released days by corrections, which its proof does not cover.
    && (isReplacement || confirmed + released <= proved.confirmed + proved.released);
  must(holds, "other-readings", `${number} claims more about its readings than its proof shows`);
}
