// Searches the manual without a server. The index is a script of its own, loaded when somebody searches.
const field = document.getElementById("search");
const found = document.getElementById("found");
const SHOWN = 12;

const plain = (text) => text.normalize("NFD").replace(/\p{M}/gu, "").toLowerCase();

function loadIndex() {
  if (document.getElementById("index")) return;
  const script = document.createElement("script");
  script.id = "index";
  script.src = "search-index.js";
  script.onload = search;
  document.head.append(script);
}

// A word in a heading counts more than one in the page's title, and that more than one in the text.
function rank(words, [, , page, heading, text]) {
  const places = [[plain(heading), 9], [plain(page), 3], [plain(text), 1]];
  let sum = 0;
  for (const word of words) {
    const points = places.reduce((all, [place, worth]) => all + (place.includes(word) && worth), 0);
    if (!points) return 0;
    sum += points;
  }
  return sum;
}

function link([page, anchor, title, heading, text], words) {
  const row = document.createElement("li");
  const link = document.createElement("a");
  const around = document.createElement("small");
  const whole = plain(text).indexOf(words.join(" "));
  const near = whole < 0 ? plain(text).indexOf(words[0]) : whole;
  const begin = text.lastIndexOf(" ", Math.max(0, near - 30)) + 1;
  link.href = `${page}#${anchor}`;
  link.textContent = heading === title ? title : `${title}: ${heading}`;
  around.textContent = text.slice(begin, begin + 140);
  link.append(around);
  row.append(link);
  return row;
}

function search() {
  const words = plain(field.value).split(/\s+/).filter(Boolean);
  found.hidden = !words.length;
  if (found.hidden || typeof sections === "undefined") return;
  const ranked = sections.map((section) => [rank(words, section), section]).filter(([points]) => points);
  ranked.sort(([a], [b]) => b - a);
  // A book searches itself and the reference, and the other books only if that finds nothing.
  const own = document.body.dataset.book;
  const nearby = ranked.filter(([, [, , , , , book]]) => !own || !book || book === own);
  found.replaceChildren(...(nearby.length ? nearby : ranked).slice(0, SHOWN).map(([, section]) => link(section, words)));
  if (!ranked.length) found.textContent = "No page has all of these words.";
}

function move(event) {
  const links = [field, ...found.querySelectorAll("a")];
  const place = links.indexOf(document.activeElement);
  const step = { ArrowDown: 1, ArrowUp: -1 }[event.key];
  if (event.key === "/" && place !== 0) {
    field.focus();
  } else if (event.key === "Escape" && place >= 0) {
    field.value = "";
    search();
    field.blur();
  } else if (event.key === "Enter" && place === 0) {
    links[1]?.click();
  } else if (step && place >= 0) {
    links[place + step]?.focus();
  } else {
    return;
  }
  event.preventDefault();
}

field.hidden = false;
field.addEventListener("focus", loadIndex);
field.addEventListener("input", search);
found.addEventListener("click", () => { found.hidden = true; });
document.addEventListener("keydown", move);
