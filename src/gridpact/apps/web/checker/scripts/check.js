// From a file and a code to what they prove: `gridpact verify FILE --root CODE`.

import { bytesOf, same } from "./bytes.js";
import { readClaims } from "./claims.js";
import { documentOf } from "./document.js";
import { attachedFiles } from "./pdf.js";
import { billOf, currencyOf, provedEntry, readProof } from "./proof.js";
import { PROVENANCE, provenanceOf } from "./readings.js";
import { checkRecipient } from "./recipient.js";
import { must } from "./refusal.js";

const CODE_LETTERS = 32, GROUP = 4;
const RECIPIENT = "recipient.json", STORED_FORM = "document.json";
const PDF = bytesOf("%PDF-");

/** The words before a whole code, such as "Check code" if it is copied from a document. */
const LABEL = /^\D*?\b(?=(?:[0-9a-f][\s\u2010-\u2015-]*){32,}$)/i;

/** Return a typed code without its label, and without the spaces and dashes between its groups. */
export function readCode(typed) {
  return typed.replace(LABEL, "").replace(/[\s\u2010-\u2015-]/g, "");
}

/** Numbers of the groups of four in which a short code differs from the block hash. */
function otherGroups(code, found) {
  const starts = Array.from({ length: CODE_LETTERS / GROUP }, (_, place) => place * GROUP);
  return starts
    .filter((at) => code.slice(at, at + GROUP) !== found.slice(at, at + GROUP))
    .map((at) => at / GROUP + 1);
}

function requireCode(code, isPage, typed) {
  const isCode = isPage ? /^([0-9a-f]{32}){1,2}$/ : /^[0-9a-f]{64}$/;
  const more = isPage ? `, or the code on a document, which has ${CODE_LETTERS}` : "";
  must(isCode.test(code), isPage ? "code-form" : "no-hash",
    `'${typed}' is not 64 hexadecimal digits${more}`, { letters: code.length });
}

/** The invoice in a PDF, its proof, and the proofs of source bills and provenance entries. */
async function inPage(data) {
  const isWanted = (name) =>
    ["factur-x.xml", RECIPIENT, STORED_FORM].includes(name)
    || /\.(proof|source-bill|provenance|contract)\.json$/.test(name);
  const files = await attachedFiles(data, isWanted);
  // An accounting program may read the copy that was not checked.
  must(new Map(files).size === files.length, "contradiction",
    "it has two attachments of the same name");
  const [xml] = files.filter(([name]) => name === "factur-x.xml");
  const [proof] = files.filter(([name]) => name.endsWith(".proof.json"));
  const sources = files.filter(([name]) => /\.(source-bill|provenance)\.json$/.test(name));
  must(!files.some(([name]) => name.endsWith(".contract.json")) || xml, "supply-contract",
    "checks the signatures of this contract");
  must(xml && proof, "no-proof",
    "contains no proof; give a community's invoice, credit note or contract");
  const findFile = (wanted) => files.find(([name]) => name === wanted)?.[1];
  return {
    xml: xml[1], proof: proof[1], sources: sources.map(([, source]) => source),
    recipient: findFile(RECIPIENT), storedForm: findFile(STORED_FORM),
  };
}

/**
 * Check a document, or a saved proof of a bill.
 *
 * @param {Uint8Array} data the file
 * @param {?string} typed the code, as it was typed; null if the caller looks the block up itself
 * @returns the proved bill, and what the document says; throws a Refusal where nothing is proved
 */
export async function check(data, typed) {
  const code = readCode(typed ?? "").toLowerCase();
  const isPage = same(data.subarray(0, PDF.length), PDF);
  // A photo or any other file was never a proof, so it is no sign that somebody has changed one.
  must(isPage || /"format"\s*:\s*"gridpact-/.test(new TextDecoder().decode(data)), "no-pdf",
    "not a gridpact proof: neither a PDF nor a saved proof");
  const { xml, proof, sources = [], recipient, storedForm } =
    isPage ? await inPage(data) : { xml: null, proof: data };
  if (typed !== null) requireCode(code, isPage, typed);
  const read = await readProof(proof);
  const groups = otherGroups(code, read.hash);
  const what = code.length === CODE_LETTERS
    ? `its block hash is ${read.hash}, which does not begin with ${code}`
    : `the proof is for the block hash ${read.hash}, not for the given root ${code}`;
  must(read.hash.startsWith(code), groups.length > 2 ? "other-code" : "mistyped", what, { groups });
  const entry = await provedEntry(read);
  const currency = await currencyOf(read);
  const bill = await billOf(entry);
  const others = [], entries = new Map();
  for (const source of sources) {
    const other = await readProof(source);
    must(other.hash === read.hash, "forged",
      `the proof is for the block hash ${other.hash}, not for the given root ${read.hash}`);
    const further = await provedEntry(other);
    const isProvenance = further.key.startsWith(PROVENANCE) && further.value;
    if (isProvenance) entries.set(further.key, provenanceOf(further));
    else others.push(await billOf(further));
  }
  const document = xml && documentOf(xml, bill, currency, others, entries);
  if (document) document.recipient = await checkRecipient(document, recipient, read.hash);
  const claims = document && (await readClaims(document, storedForm));
  const { hash, record } = read;
  return { ...bill, document, claims, currency, key: entry.key, hash, record, height: record.height };
}
