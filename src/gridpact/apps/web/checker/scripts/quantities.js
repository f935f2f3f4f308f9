// A document's kWh and kg beside the ledger's: `gridpact.community.views.proofs.quantities` in a browser.

import { absolute, negate, sumByKey } from "./sums.js";

const ITEMS_IN_KWH = {
  1: "energy", 2: "energy", 3: "network-fee", 4: "grid-energy", 5: "grid-energy", 14: "certificates",
};
const DAMAGES = 11n, PREMIUM = 14n;
/** By the subject of a penalty: the sign of its mass on a document. */
const CARBON_PENALTIES = new Map([
  ["allowance-fines", 1n], ["allowance-refunds", -1n], ["allowance-shares", -1n],
]);
/** Billionths of a kWh or kg. */
const WH = 10n ** 6n, GRAM = 10n ** 6n, MILLIGRAM = 10n ** 3n;

export const signedWh = (line) => (line.correction < 0n ? -line.energyWh : line.energyWh);

/** Return the item, unit and quantity that a line adds to its row; null if that is a lump sum. */
function measureLine(line) {
  const subject = /([^.]*)-[^.-]*$/.exec(line.reference)?.[1];
  const mass = signedWh(line) * MILLIGRAM;
  if (line.kind === PREMIUM && subject === "allowances") return ["allowances", "kg", mass];
  if (line.kind === DAMAGES && CARBON_PENALTIES.has(subject)) {
    return ["penalty", "kg", CARBON_PENALTIES.get(subject) * mass];
  }
  return line.kind in ITEMS_IN_KWH ? [ITEMS_IN_KWH[line.kind], "kWh", signedWh(line) * WH] : null;
}

/**
 * Return the document's quantities less the ledger's, where they differ.
 *
 * @param {Function} partOf returns the part of the total to which a line belongs
 */
export function findExcessQuantities(rows, lines, partOf) {
  const stated = rows.filter(({ item, unit }) => item && ["kWh", "kg"].includes(unit))
    .map(({ part, item, unit, quantity }) => [JSON.stringify([part, item, unit]), quantity]);
  const proved = lines.filter(measureLine).map((line) => {
    const [item, unit, quantity] = measureLine(line);
    return [JSON.stringify([partOf(line), item, unit]), quantity];
  });
  const counts = sumByKey(proved.map(([key]) => [key, 1n]));
  return [...sumByKey([...stated, ...negate(proved)])].flatMap(([key, quantity]) => {
    const [part, item, unit] = JSON.parse(key);
    // The ledger counts milligrams. A row drops less than a gram, and has at least one line.
    const isRounding = unit === "kg" && absolute(quantity) < (counts.get(key) ?? 0n) * GRAM;
    return isRounding ? [] : [{ part, item, unit, quantity }];
  });
}
