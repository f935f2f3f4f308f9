// Only in the page of the office's server, which compares a file with those that it issued.

import { hex } from "./bytes.js";
import { check } from "./check.js";
import { checkWith } from "./page.js";
import { must } from "./refusal.js";
import { askServer } from "./served.js";
import { sha256 } from "./sha256.js";

const REASONS = { unknown: "not-issued", cancelled: "cancelled" };

checkWith(async (data, code) => {
  const found = await check(data, code);
  const query = found.document
    ? { number: found.document.number, digest: hex(await sha256(data)) }
    : { height: found.height, digest: found.hash };
  const { status, document: state } = await askServer("check/issued", new URLSearchParams(query));
  const reason = status === 400 ? "not-issued" : REASONS[state] ?? "no-answer";
  must(state === "issued", reason, `SHA-256 ${query.digest}: ${state ?? `status ${status}`}`);
  return { ...found, confirmedBy: "office" };
});
