// The arithmetic within a document's XML: `gridpact.community.views.proofs.sums` in a browser.

import { must } from "./refusal.js";

const NANO = 10n ** 9n;
export const NANO_PER_CENT = 10n ** 7n;

export const absolute = (value) => (value < 0n ? -value : value);
export const sum = (values) => values.reduce((before, value) => before + value, 0n);

/** Add up the values of each key, and omit sums of zero. */
export function sumByKey(pairs) {
  const sums = new Map();
  for (const [key, value] of pairs) sums.set(key, (sums.get(key) ?? 0n) + value);
  return new Map([...sums].filter(([, value]) => value));
}

export const negate = (pairs) => pairs.map(([key, value]) => [key, -value]);
export const haveSameSums = (pairs, others) => !sumByKey([...pairs, ...negate(others)]).size;

/** Return the key of a VAT category and its rate, which is in billionths of a percent. */
export const nameVat = (category, percent) => `${category} ${percent}`;
export const listNets = (rows) => rows.map(({ vat, amount }) => [vat, amount]);

/** Reject a document unless all amounts follow from the rows and the prepaid amount. */
export function requireSums(paper) {
  const { rows, vatGroups: groups } = paper;
  requireAgreement(paper, {
    // Rows are rounded together, so one of them can get the cent that another loses.
    "a row's amount": rows.every(({ quantity, price, amount }) =>
      absolute(quantity * price - amount * NANO) <= NANO_PER_CENT * NANO),
    "the net total": paper.netTotals.every((net) => net === sum(rows.map(({ amount }) => amount))),
    "the basis of VAT": haveSameSums(groups.map(({ vat, basis }) => [vat, basis]), listNets(rows)),
    "the VAT": paper.parts.vat === sum(groups.map(({ amount }) => amount))
      && groups.every(({ basis, percent, amount }) =>
        absolute(basis * percent - 100n * amount * NANO) <= 50n * NANO_PER_CENT * NANO),
    "the amount due": paper.due === paper.total - paper.prepaid,
  });
}

/** Reject a document for the first subject on which its data contradict each other. */
export function requireAgreement(paper, agreements) {
  for (const [subject, holds] of Object.entries(agreements)) {
    must(holds, "contradiction", `the data in ${paper.number} disagree on ${subject}`);
  }
}
