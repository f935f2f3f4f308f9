// Only in the page that a server shows: `?document=2026-0017` chooses one of its documents,
// and `?document=2026-11-03.proof` a saved proof.
//
// The code is never taken from the address: who could forge the document could forge the link.

import { choose, show } from "./page.js";
import { Refusal } from "./refusal.js";

const asked = new URLSearchParams(location.search).get("document");

async function fetched() {
  const wanted = asked.endsWith(".proof") ? asked : `${asked}.pdf`;
  const address = document.body.dataset.documents + encodeURIComponent(wanted);
  const answer = await fetch(address).catch(() => null);
  const type = answer?.headers.get("content-type") ?? "text/html";
  // Who has not signed in is sent to another page.
  const isFile = answer?.ok && !type.startsWith("text/html");
  if (!isFile) return show(new Refusal("no-document", `${wanted} is not on this server`));
  // A proof's own name says which block's code it needs.
  const name = /filename="(.+)"/.exec(answer.headers.get("content-disposition"))?.[1] ?? wanted;
  const files = new DataTransfer();
  files.items.add(new File([await answer.blob()], name, { type }));
  choose(files.files);
  document.getElementById("code")?.focus();
}

/** Send a query to a route of the server; return the status and any JSON of its response. */
export async function askServer(route, query) {
  const answer = await fetch(`${route}?${query}`, { credentials: "omit" }).catch(() => null);
  return { status: answer?.status, ...(answer?.ok && (await answer.json().catch(() => null))) };
}

if (asked) fetched();
