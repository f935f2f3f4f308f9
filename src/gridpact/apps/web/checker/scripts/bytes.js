// Bytes: joined, compared, and as text.

import { must } from "./refusal.js";

export function joined(...parts) {
  const whole = new Uint8Array(parts.reduce((sum, part) => sum + part.length, 0));
  let at = 0;
  for (const part of parts) {
    whole.set(part, at);
    at += part.length;
  }
  return whole;
}

export const same = (one, two) =>
  one.length === two.length && one.every((byte, place) => byte === two[place]);

export const hex = (bytes) =>
  Array.from(bytes, (byte) => byte.toString(16).padStart(2, "0")).join("");

export const bytesOf = (text) => new TextEncoder().encode(text);

/** Read UTF-8; throws a TypeError for anything else. */
export const textOf = (bytes) =>
  new TextDecoder("utf-8", { fatal: true, ignoreBOM: true }).decode(bytes);

export function fromBase64(text) {
  const whole = typeof text === "string" && text.length % 4 === 0;
  const plain = whole && /^[A-Za-z0-9+/]*={0,2}$/.test(text);
  must(plain, "unreadable", "not a gridpact proof: Invalid base64 encoded string");
  return Uint8Array.from(atob(text), (letter) => letter.charCodeAt(0));
}
