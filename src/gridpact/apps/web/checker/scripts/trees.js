// The two trees of the ledger, as `gridpact.ledger.kernel.statemap` and `gridpact.ledger.kernel.trees` have them.

import { bytesOf, same } from "./bytes.js";
import { sha256 } from "./sha256.js";
import { hash, listOf, maybe, struct } from "./wire.js";

const EMPTY = new Uint8Array(32);
const KEY = [2], MAP_LEAF = [3], MAP_INNER = [4], LEAF = [0], INNER = [1];

/** What is beside the way from an entry of the state up to its root. */
export const PATH = struct({
  siblings: listOf(maybe(hash)),
  other: maybe(struct({ keyHash: hash, content: hash })),
});

const bitOf = (bytes, place) => (bytes[place >> 3] >> (7 - (place & 7))) & 1;

/** Hash of what the path ends in; null where that says nothing about the key. */
async function endOf(own, content, other) {
  if (content) return other ? null : sha256(MAP_LEAF, own, content);
  if (!other) return EMPTY;
  if (same(own, other.keyHash)) return null;
  return sha256(MAP_LEAF, other.keyHash, other.content);
}

/**
 * Whether a path shows that the state has this content at a key.
 *
 * @param {Uint8Array | null} content hash; null: nothing is at the key
 */
export async function isInState(root, key, content, path) {
  const { siblings } = path;
  // One claim has one path: the tree would have been cut off above an empty last sibling.
  if (siblings[0] === null) return false;
  if (siblings.some((sibling) => sibling && same(sibling, EMPTY))) return false;
  const own = await sha256(KEY, bytesOf(key));
  let node = await endOf(own, content, path.other);
  if (node === null) return false;
  for (const [place, sibling] of siblings.entries()) {
    const beside = sibling ?? EMPTY;
    const isRight = bitOf(own, siblings.length - 1 - place);
    node = await (isRight ? sha256(MAP_INNER, beside, node) : sha256(MAP_INNER, node, beside));
  }
  return same(node, root);
}

/** The hash of an archived entry's leaf. */
export const archiveLeaf = (key, content) => sha256(LEAF, bytesOf(key), [0], content);

/** Whether a path leads from a leaf to the root of a tree with these full subtrees (RFC 9162). */
export async function isInTree(leaf, index, siblings, { entries, frontier }) {
  if (!Number.isInteger(index) || index < 0 || index >= entries || !frontier.length) return false;
  let node = leaf, place = BigInt(index), last = entries - 1n;
  for (const sibling of siblings) {
    if (last === 0n || sibling.length !== EMPTY.length) return false;
    if (place & 1n || place === last) {
      node = await sha256(INNER, sibling, node);
      for (; place && !(place & 1n); place >>= 1n) last >>= 1n;
    } else node = await sha256(INNER, node, sibling);
    place >>= 1n;
    last >>= 1n;
  }
  let root = frontier.at(-1);
  for (const subtree of frontier.slice(0, -1).reverse()) root = await sha256(INNER, subtree, root);
  return last === 0n && same(node, root);
}

/** Roots of the full subtrees over the leaves, largest first (RFC 6962). */
export async function subtrees(leaves) {
  const roots = [];
  for (const [count, leaf] of leaves.entries()) {
    let node = await sha256(LEAF, leaf);
    for (let full = count; full & 1; full >>= 1) node = await sha256(INNER, roots.pop(), node);
    roots.push(node);
  }
  return roots;
}
