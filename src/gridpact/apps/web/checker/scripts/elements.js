// Parts of the page. What comes from files is put in as text, never as markup.

export function element(name, settings = {}, ...children) {
  const made = Object.assign(document.createElement(name), settings);
  made.append(...children.filter((child) => child !== null));
  return made;
}

/** A table; cells are texts or elements. The first cell of each row is its heading. */
export function table(settings, { head = [], rows, foot = [] }) {
  const row = (cells) =>
    element("tr", {}, ...cells.map((cell, place) =>
      element(place ? "td" : "th", place ? {} : { scope: "row" }, cell)));
  const title = element("tr", {}, ...head.map((text) => element("th", { scope: "col" }, text)));
  return element("table", settings,
    head.length ? element("thead", {}, title) : null,
    element("tbody", {}, ...rows.map(row)),
    foot.length ? element("tfoot", {}, row(foot)) : null);
}

export const folded = (title, ...children) =>
  element("details", {}, element("summary", {}, title), ...children);

export const facts = (pairs) =>
  element("dl", {}, ...pairs.flatMap(([name, value]) =>
    [element("dt", {}, name), element("dd", {}, value)]));

/** The box with a check's result. Each text among its parts becomes a paragraph. */
export function verdict(tone, title, ...parts) {
  const lines = parts.filter(Boolean)
    .map((part) => (part instanceof Node ? part : element("p", {}, part)));
  const heading = element("h2", { id: "verdict" }, title);
  return element("div", { className: `verdict ${tone}` }, heading, ...lines);
}
