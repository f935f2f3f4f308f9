// Canonical bytes of the ledger, as `gridpact.core.codec` writes them: one value, one encoding.
//
// MessagePack arrays of whole numbers (BigInt here), bytes, text and nil. Longer forms of the same
// value are refused, so that no two files stand for one value.

import { textOf } from "./bytes.js";
import { Refusal } from "./refusal.js";

const HIGHEST = 2n ** 63n - 1n;
/** First byte -> [what follows, bytes of its number, least value that needs so many]. */
const LONG = {
  0xc4: ["bytes", 1, 0n], 0xc5: ["bytes", 2, 2n ** 8n], 0xc6: ["bytes", 4, 2n ** 16n],
  0xcc: ["natural", 1, 2n ** 7n], 0xcd: ["natural", 2, 2n ** 8n],
  0xce: ["natural", 4, 2n ** 16n], 0xcf: ["natural", 8, 2n ** 32n],
  0xd0: ["negative", 1, 33n], 0xd1: ["negative", 2, 2n ** 7n + 1n],
  0xd2: ["negative", 4, 2n ** 15n + 1n], 0xd3: ["negative", 8, 2n ** 31n + 1n],
  0xd9: ["text", 1, 32n], 0xda: ["text", 2, 2n ** 8n], 0xdb: ["text", 4, 2n ** 16n],
  0xdc: ["list", 2, 16n], 0xdd: ["list", 4, 2n ** 16n],
};

class Reader {
  constructor(data) {
    this.data = data;
    this.at = 0;
  }

  take(count) {
    const part = this.data.subarray(this.at, this.at + count);
    demand(part.length === count, "Input data was truncated");
    this.at += count;
    return part;
  }

  number(bytes) {
    return this.take(bytes).reduce((sum, byte) => sum * 256n + BigInt(byte), 0n);
  }

  value() {
    const [head] = this.take(1);
    if (head < 0x80) return BigInt(head);
    if (head >= 0xe0) return BigInt(head - 256);
    if (head === 0xc0) return null;
    if (head >= 0xa0 && head < 0xc0) return textOf(this.take(head & 31));
    if (head >= 0x90 && head < 0xa0) return this.list(head & 15);
    demand(head in LONG, "a kind of value that the ledger does not have");
    const [kind, bytes, least] = LONG[head];
    let number = this.number(bytes);
    if (kind === "negative") number = BigInt.asIntN(8 * bytes, number);
    demand((kind === "negative" ? -number : number) >= least, "not the canonical encoding");
    if (kind === "bytes") return this.take(Number(number));
    if (kind === "text") return textOf(this.take(Number(number)));
    if (kind === "list") return this.list(Number(number));
    demand(number <= HIGHEST, "a number beyond 64 bits");
    return number;
  }

  list(count) {
    demand(count <= this.data.length - this.at, "Input data was truncated");
    return Array.from({ length: count }, () => this.value());
  }
}

function demand(holds, message) {
  if (!holds) throw new RangeError(message);
}

/**
 * Read a value of a shape.
 *
 * @param {Function} shape checks and names what was read; see below
 * @param {string} what begins the refusal, such as "the path is malformed"
 */
export function decode(shape, data, what) {
  try {
    const reader = new Reader(data);
    const value = shape(reader.value());
    demand(reader.at === data.length, "surplus bytes");
    return value;
  } catch (error) {
    throw new Refusal("unreadable", `${what}: ${error.message}`);
  }
}

const checked = (test, what) => (value) => {
  demand(test(value), `expected ${what}`);
  return value;
};
export const whole = checked((value) => typeof value === "bigint", "a number");
export const natural = checked((value) => typeof value === "bigint" && value >= 0n, "a count");
export const text = checked((value) => typeof value === "string", "text");
export const hash = checked(
  (value) => value instanceof Uint8Array && value.length === 32, "a hash");
export const maybe = (shape) => (value) => (value === null ? null : shape(value));
export const listOf = (shape) => (value) => {
  demand(Array.isArray(value), "expected a list");
  return value.map((item) => shape(item));
};
/** A list with a fixed place for each field. */
export const struct = (fields) => (value) => {
  const names = Object.keys(fields);
  demand(Array.isArray(value) && value.length === names.length, `expected ${names.length} fields`);
  return Object.fromEntries(names.map((name, place) => [name, fields[name](value[place])]));
};
