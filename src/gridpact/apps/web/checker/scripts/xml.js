// Reading the XML of an invoice from an untrusted file.

import { must } from "./refusal.js";

export function readable(holds, what) {
  must(holds, "unreadable", `the invoice data cannot be read: ${what}`);
}

export function parsed(xml) {
  // Bytes that are no UTF-8 become a character that no amount has.
  const text = new TextDecoder().decode(xml);
  const tree = new DOMParser().parseFromString(text, "application/xml");
  readable(!tree.querySelector("parsererror"), "not XML");
  readable(!tree.doctype, "a document type");
  return tree;
}

/** Find all elements below `element` that have the names of a path, one below the other. */
export const findAll = (element, path) => path.split("/").reduce(
  (parents, name) => parents.flatMap((parent) => [...parent.getElementsByTagNameNS("*", name)]),
  [element]);

export const first = (element, path) => findAll(element, path)[0];

/** Return all of an element's text, since a comment in its middle could hide digits. */
export const say = (element, path) => first(element, path)?.textContent ?? "";

/** Reads the amounts, quantities and rates of an XML, and finds those that nobody has read. */
export class NumberReader {
  constructor(tree) {
    const isNumber = ({ localName }) => /(Amount|Quantity|Percent)$/.test(localName);
    this.unread = new Set(findAll(tree, "*").filter(isNumber));
  }

  /** Return a number in billionths. */
  read(parent, path, fallback = "") {
    const element = first(parent, path);
    this.unread.delete(element);
    const text = element?.textContent ?? fallback;
    const parts = /^(-?)(\d{1,12})(?:\.(\d{1,9}))?$/.exec(text);
    readable(parts, `'${text}' is no amount`);
    const [, sign, units, fraction = ""] = parts;
    return BigInt(`${sign}${units}${fraction.padEnd(9, "0")}`);
  }

  requireAllRead() {
    // An accounting program would book an added charge, or the second of two amounts.
    readable(!this.unread.size, "it has a number that is not checked");
  }
}
