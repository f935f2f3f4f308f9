// SHA-256 (FIPS 180-4): by the browser, or here where a page may not use that of the browser.

import { joined } from "./bytes.js";

/** The first 32 bits of the fractions of a root of the first primes. */
function fractions(count, root) {
  const found = [];
  for (let number = 2; found.length < count; number++) {
    let divisor = 2;
    while (number % divisor) divisor++;
    if (divisor === number) found.push(((number ** root) % 1) * 2 ** 32 | 0);
  }
  return found;
}

const START = fractions(8, 1 / 2);
const ROUND = fractions(64, 1 / 3);
const turned = (word, by) => (word >>> by) | (word << (32 - by));

function mixed(state, words) {
  let [a, b, c, d, e, f, g, h] = state;
  for (let round = 0; round < 64; round++) {
    if (round >= 16) {
      const [early, late] = [words[round - 15], words[round - 2]];
      const small = turned(early, 7) ^ turned(early, 18) ^ (early >>> 3);
      const large = turned(late, 17) ^ turned(late, 19) ^ (late >>> 10);
      words[round] = (words[round - 16] + small + words[round - 7] + large) | 0;
    }
    const chosen = (e & f) ^ (~e & g);
    const most = (a & b) ^ (a & c) ^ (b & c);
    const first = h + (turned(e, 6) ^ turned(e, 11) ^ turned(e, 25)) + chosen
      + ROUND[round] + words[round];
    const second = (turned(a, 2) ^ turned(a, 13) ^ turned(a, 22)) + most;
    [a, b, c, d, e, f, g, h] = [(first + second) | 0, a, b, c, (d + first) | 0, e, f, g];
  }
  return [a, b, c, d, e, f, g, h].map((word, place) => (word + state[place]) | 0);
}

export function ownSha256(data) {
  const padded = new Uint8Array(Math.ceil((data.length + 9) / 64) * 64);
  padded.set(data);
  padded[data.length] = 0x80;
  const view = new DataView(padded.buffer);
  view.setBigUint64(padded.length - 8, BigInt(data.length) * 8n);
  let state = START;
  for (let at = 0; at < padded.length; at += 64) {
    const words = new Int32Array(64);
    for (let place = 0; place < 16; place++) words[place] = view.getInt32(at + 4 * place);
    state = mixed(state, words);
  }
  const digest = new DataView(new ArrayBuffer(32));
  state.forEach((word, place) => digest.setInt32(4 * place, word));
  return new Uint8Array(digest.buffer);
}

/** Hash the parts as one; browsers keep `crypto.subtle` from pages that came unencrypted. */
export async function sha256(...parts) {
  const data = joined(...parts);
  if (!globalThis.crypto?.subtle) return ownSha256(data);
  return new Uint8Array(await crypto.subtle.digest("SHA-256", data));
}
