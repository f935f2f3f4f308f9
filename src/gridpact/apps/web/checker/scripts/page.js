// The page itself: choosing a file, typing the code, showing what came of it.

import { check, readCode } from "./check.js";
import { element } from "./elements.js";
import { Refusal } from "./refusal.js";
import { provedParts, refusalParts } from "./results.js";
import { languages, say, speak } from "./words.js";

const part = (id) => document.getElementById(id);
const [form, file, drop, code, result] = ["form", "file", "drop", "code", "result"].map(part);
const LARGEST = 2 ** 26;
let outcome = null;
let checkFile = null;

/** Check each file as soon as it is chosen, on a page whose server confirms it without a code. */
export function checkWith(other) {
  checkFile = other;
}

/** Check what was chosen; the outcome is shown again when the language changes. */
async function run() {
  if (!crypto.subtle) return new Refusal("no-crypto", "this address has no Web Crypto");
  const [chosen] = file.files;
  if (!chosen) return new Refusal("no-file", "no file was given");
  if (!checkFile && !code.value.trim()) return new Refusal("no-code", "no code was given");
  try {
    if (chosen.size > LARGEST) throw new Refusal("damaged", `is above ${LARGEST} bytes`);
    const data = new Uint8Array(await chosen.arrayBuffer());
    return await (checkFile ?? check)(data, code?.value.trim() || null);
  } catch (error) {
    return error instanceof Refusal ? error : new Refusal("damaged", `cannot be read: ${error}`);
  }
}

export function show(found) {
  outcome = found;
  result.hidden = !found;
  if (!found) return;
  const parts = found instanceof Refusal ? refusalParts(found) : provedParts(found);
  result.replaceChildren(...parts.filter(Boolean));
  result.dataset.reason = found.reason ?? "";
}

function showFile() {
  part("chosen").textContent = file.files[0]?.name ?? say("choose");
  drop.classList.toggle("filled", file.files.length > 0);
}

function speakAs(language) {
  part("language").value = speak(language);
  for (const place of document.querySelectorAll("[data-say]")) {
    place.textContent = say(place.dataset.say, { host: location.host });
  }
  document.title = say("title");
  showFile();
  show(outcome);
}

/** Choose a file as if a person had: the input holds it. */
export function choose(files) {
  file.files = files;
  file.dispatchEvent(new Event("change"));
}

/** Write the code in groups of four, as documents print it, while it is typed at its end. */
function group() {
  if (code.selectionStart < code.value.length) return;
  const letters = readCode(code.value);
  code.value = letters.match(/.{1,4}/g)?.join(" ") ?? "";
}

form.addEventListener("submit", async (event) => {
  event.preventDefault();
  const [chosen] = file.files;
  const typed = code?.value;
  const found = await run();
  // A slow answer must not stand beside another file or code.
  if (file.files[0] !== chosen || code?.value !== typed) return;
  show(found);
  result.focus();
  result.scrollIntoView();
});
file.addEventListener("change", () => {
  showFile();
  show(null);
  if (checkFile) form.requestSubmit();
});
code?.addEventListener("input", () => {
  group();
  show(null);
});
code?.addEventListener("keydown", (event) => {
  if (event.key !== "Enter") return;
  event.preventDefault();
  form.requestSubmit();
});
document.addEventListener("dragover", (event) => event.preventDefault());
document.addEventListener("drop", (event) => {
  event.preventDefault();
  if (event.dataTransfer.files.length) choose(event.dataTransfer.files);
});
for (const [value, name] of languages) {
  part("language").append(element("option", { value, lang: value }, name));
}
part("language").addEventListener("change", (event) => speakAs(event.target.value));
speakAs(document.body.dataset.language || undefined);
