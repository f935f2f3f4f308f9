// What the page says, in the reader's language: texts, amounts, days.

const LANGUAGES = JSON.parse(document.getElementById("words").textContent);
const NONE = "–";
let chosen = "en";
/** The chosen language as the reader's country writes numbers and days. */
let region = "en";

export const languages = Object.entries(LANGUAGES).map(([code, words]) => [code, words.language]);

const codeOf = (name) => name.split("-")[0].toLowerCase();
const findLanguage = (name) =>
  name in LANGUAGES ? name : Object.keys(LANGUAGES).find((code) => codeOf(code) === codeOf(name));

/** Speak a language; the first of those that the browser prefers where none is named. */
export function speak(language) {
  const preferred = navigator.languages ?? [];
  chosen = language ?? preferred.map(findLanguage).find(Boolean) ?? "en";
  region = preferred.find((name) => codeOf(name) === codeOf(chosen)) ?? chosen;
  document.documentElement.lang = chosen;
  return chosen;
}

/** Return a text with its values in place of `{name}`; `{party}` is itself a text. */
export function say(key, values = {}) {
  const text = LANGUAGES[chosen][key];
  return text.replace(/\{(\w+)\}/g, (_, name) => values[name] ?? LANGUAGES[chosen][name]);
}

export function number(value, [minimumFractionDigits, maximumFractionDigits]) {
  const digits = { minimumFractionDigits, maximumFractionDigits };
  return new Intl.NumberFormat(region, digits).format(value);
}

export function money(nano, currency, digits = [2, 2]) {
  const shown = number(Number(nano) / 1e9, digits).replace(/^-(?=[0.,]*$)/, "");
  const sign = { EUR: "€" }[currency] ?? currency;
  return sign ? `${shown}\u00a0${sign}` : shown;
}

export const energy = (wh) => `${number(Number(wh) / 1000, [0, 3])}\u00a0kWh`;

/** Read a day as documents have it, such as 20261130. */
function read(day) {
  const [, year, month, date] = /^(\d{4})-?(\d\d)-?(\d\d)$/.exec(day) ?? [];
  return year ? new Date(Date.UTC(year, month - 1, date)) : null;
}

const dates = (style) => new Intl.DateTimeFormat(region, { ...style, timeZone: "UTC" });

export const days = (first, last) => {
  const [from, to] = [read(first), read(last)];
  if (!from || !to) return NONE;
  return dates({ dateStyle: "long" }).formatRange(from, to);
};

/** Write a billing day or period of the ledger, such as 2026-11-30 or 2026-q4. */
export function period(name) {
  const day = read(name);
  return day ? dates({ dateStyle: "long" }).format(day) : name;
}

/** Write the day of a time in the zone of this device. */
export const date = (seconds) =>
  new Intl.DateTimeFormat(region, { dateStyle: "long" }).format(new Date(1000 * seconds));

export const shortDay = (seconds) =>
  dates({ weekday: "short", day: "numeric", month: "numeric" }).format(new Date(1000 * seconds));

/** Write a time in the zone of this device: a proof names none. */
export const time = (seconds) =>
  new Intl.DateTimeFormat(region, { dateStyle: "short", timeStyle: "short" })
    .format(new Date(1000 * seconds));
