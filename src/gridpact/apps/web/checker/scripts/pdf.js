// The files that are attached to a PDF, found as `pypdf` finds them: by its table of objects.
//
// Names are text that begins with `/`, dictionaries are maps, and strings are objects with `text`.

import { must } from "./refusal.js";

// Objects can name each other any number of times, so a small file could keep us busy for years.
// Each limit therefore holds for the whole file, and counts an object each time that it is read.
const MAX_SYNTAX_BYTES = 2 ** 23, MAX_STREAM_BYTES = 2 ** 26, MAX_FILES = 1000;
const DEPTH = 32;
const SPACES = new Set([0, 9, 10, 12, 13, 32]);
const ENDS = new Set([...SPACES, ...Array.from("()<>[]{}/%", (letter) => letter.charCodeAt(0))]);
const ESCAPES = { n: "\n", r: "\r", t: "\t", b: "\b", f: "\f" };

function demand(holds, what) {
  must(holds, "damaged", `cannot be read: ${what}`);
}

/** Return a function that counts bytes, and throws once they exceed a limit. */
function limitBytes(limit, what) {
  let total = 0;
  return (count) => {
    total += count;
    demand(total <= limit, what);
  };
}

/** Reads one object after the other from a place in the file. */
class Reader {
  constructor({ data, countSyntax }, at) {
    demand(Number.isInteger(at) && at >= 0 && at < data.length, "a place outside of the file");
    Object.assign(this, { data, countSyntax, at });
  }

  advance(count = 1) {
    this.countSyntax(count);
    this.at += count;
  }

  skip() {
    for (;;) {
      while (SPACES.has(this.data[this.at])) this.advance();
      if (this.data[this.at] !== 0x25) return;
      while (this.at < this.data.length && ![10, 13].includes(this.data[this.at])) this.advance();
    }
  }

  takes(mark) {
    const found = Array.from(mark).every((letter, place) =>
      this.data[this.at + place] === letter.charCodeAt(0));
    if (found) this.advance(mark.length);
    return found;
  }

  word() {
    this.skip();
    const start = this.at;
    while (this.at < this.data.length && !ENDS.has(this.data[this.at])) this.advance();
    return String.fromCharCode(...this.data.subarray(start, Math.min(this.at, start + 200)));
  }

  natural() {
    const word = this.word();
    demand(/^\d{1,10}$/.test(word), `${word} in place of a number`);
    return Number(word);
  }

  value(depth = 0) {
    demand(depth < DEPTH, "objects in too many others");
    this.skip();
    if (this.takes("<<")) return this.dictionary(depth);
    if (this.takes("[")) return this.until("]", depth);
    if (this.takes("(")) return this.string();
    if (this.takes("<")) return this.hexadecimal();
    if (this.takes("/")) return `/${this.word()}`;
    const word = this.word();
    demand(word, "an object without an end");
    return this.reference(word) ?? { true: true, false: false, null: null }[word] ?? Number(word);
  }

  /** `12 0 R`, where that is what begins with this word. */
  reference(word) {
    const back = this.at;
    if (/^\d+$/.test(word) && /^\d+$/.test(this.word()) && this.word() === "R") {
      return { object: Number(word) };
    }
    this.at = back;
    return undefined;
  }

  until(end, depth) {
    const found = [];
    for (this.skip(); !this.takes(end); this.skip()) found.push(this.value(depth + 1));
    return found;
  }

  dictionary(depth) {
    const items = this.until(">>", depth);
    const pairs = items.flatMap((item, place) => (place % 2 ? [] : [[item, items[place + 1]]]));
    return new Map(pairs);
  }

  string() {
    let text = "";
    for (let open = 1; ; this.advance()) {
      demand(this.at < this.data.length, "text without an end");
      let letter = String.fromCharCode(this.data[this.at]);
      open += (letter === "(") - (letter === ")");
      if (!open) break;
      if (letter === "\\") {
        this.advance();
        const octal = /^[0-7]{1,3}/.exec(
          String.fromCharCode(...this.data.subarray(this.at, this.at + 3)));
        letter = String.fromCharCode(octal ? parseInt(octal[0], 8) : this.data[this.at]);
        this.at += octal ? octal[0].length - 1 : 0;
        if (!octal) letter = ESCAPES[letter] ?? letter;
      }
      text += letter;
    }
    this.advance();
    return named(text);
  }

  hexadecimal() {
    const digits = this.word();
    demand(this.takes(">"), "text without an end");
    const pairs = digits.match(/../g) ?? [];
    return named(String.fromCharCode(...pairs.map((pair) => parseInt(pair, 16))));
  }
}

/** Text of a string, which is UTF-16 behind a mark and Latin letters without. */
function named(text) {
  if (!text.startsWith("\xfe\xff")) return { text };
  const units = text.slice(2).match(/[^]{2}/g) ?? [];
  const codes = units.map((pair) => pair.charCodeAt(0) * 256 + pair.charCodeAt(1));
  return { text: String.fromCharCode(...codes) };
}

async function inflated(data, countStream) {
  const stream = new Blob([data]).stream().pipeThrough(new DecompressionStream("deflate"));
  const parts = [];
  for (const reader = stream.getReader(); ;) {
    const { done, value } = await reader.read().catch(() => demand(false, "a damaged stream"));
    if (done) return new Uint8Array(await new Blob(parts).arrayBuffer());
    countStream(value.length);
    parts.push(value);
  }
}

class Pdf {
  constructor(data) {
    this.data = data;
    this.countSyntax = limitBytes(MAX_SYNTAX_BYTES, "its objects refer to each other too often");
    this.countStream = limitBytes(MAX_STREAM_BYTES, "its attached files are too large");
    this.places = new Map();
    const end = String.fromCharCode(...data.subarray(-1024));
    const start = /startxref\s+(\d+)\s+%%EOF\s*$/.exec(end);
    demand(start, "its end is missing");
    this.trailer = this.table(Number(start[1]));
  }

  /** Read the places of all objects; what a later version of the file says goes first. */
  table(start) {
    let last = null;
    const seen = new Set();
    for (let at = start; at !== undefined; ) {
      demand(!seen.has(at), "tables in a circle");
      seen.add(at);
      const reader = new Reader(this, at);
      must(reader.word() === "xref", "resaved", "its table of objects is packed");
      for (reader.skip(); !reader.takes("trailer"); reader.skip()) this.section(reader);
      const trailer = reader.value();
      demand(trailer instanceof Map, "its trailer is missing");
      last ??= trailer;
      at = trailer.get("/Prev");
    }
    return last;
  }

  section(reader) {
    const first = reader.natural();
    const count = reader.natural();
    for (let number = first; number < first + count; number++) {
      const place = reader.natural();
      reader.natural();
      const isUsed = reader.word() === "n";
      if (!this.places.has(number)) this.places.set(number, isUsed ? place : null);
    }
  }

  /** Return an object itself where there is a reference to it. */
  follow(value) {
    if (!(value?.object >= 0)) return value;
    const reader = this.behind(value.object);
    return reader.value();
  }

  behind(number) {
    const reader = new Reader(this, this.places.get(number) ?? -1);
    demand(reader.natural() === number, `object ${number} is elsewhere`);
    reader.natural();
    demand(reader.word() === "obj", `object ${number} is elsewhere`);
    return reader;
  }

  async stream(reference) {
    demand(reference?.object >= 0, "an attached file without content");
    const reader = this.behind(reference.object);
    const about = reader.value();
    reader.skip();
    demand(about instanceof Map && reader.takes("stream"), "an attached file without content");
    reader.takes("\r");
    reader.takes("\n");
    const length = this.follow(about.get("/Length"));
    const content = this.data.subarray(reader.at, reader.at + length);
    this.countStream(content.length);
    reader.at += length;
    demand(reader.word() === "endstream", "an attached file is cut off");
    const filter = [this.follow(about.get("/Filter")) ?? []].flat();
    demand(filter.every((name) => name === "/FlateDecode") && filter.length < 2, "unknown packing");
    return filter.length ? inflated(content, this.countStream) : content;
  }

  /** Pairs of name and description, from a tree of them. */
  names(tree, depth = 0) {
    demand(depth < DEPTH, "names in too many others");
    const node = this.follow(tree);
    if (!(node instanceof Map)) return [];
    const own = this.follow(node.get("/Names")) ?? [];
    const kids = this.follow(node.get("/Kids")) ?? [];
    const pairs = own.flatMap((name, place) => (place % 2 ? [] : [[name.text, own[place + 1]]]));
    return [...pairs, ...kids.flatMap((kid) => this.names(kid, depth + 1))];
  }
}

/** Return the attached files whose names are wanted, in the file's order: pairs of name, bytes. */
export async function attachedFiles(data, isWanted) {
  const pdf = new Pdf(data);
  must(!pdf.trailer.has("/Encrypt"), "resaved", "it is encrypted");
  const root = pdf.follow(pdf.trailer.get("/Root"));
  demand(root instanceof Map, "its contents are missing");
  const names = pdf.follow(root.get("/Names"));
  const listed = names instanceof Map ? pdf.names(names.get("/EmbeddedFiles")) : [];
  const wanted = listed.filter(([name]) => isWanted(name));
  demand(wanted.length <= MAX_FILES, "it has too many attached files");
  const files = [];
  for (const [name, description] of wanted) {
    const held = pdf.follow(pdf.follow(description)?.get?.("/EF"));
    files.push([name, await pdf.stream(held?.get?.("/F"))]);
  }
  return files;
}
