// Takes the parts of a page that are marked with data-live anew from its address, every few seconds.
const SECONDS = 3;

async function refresh() {
  if (document.hidden) return;
  const answer = await fetch(location.href).catch(() => null);
  if (!answer?.ok) return;
  const fresh = new DOMParser().parseFromString(await answer.text(), "text/html");
  for (const part of document.querySelectorAll("[data-live]")) {
    const now = fresh.getElementById(part.id);
    if (now && now.innerHTML !== part.innerHTML) part.replaceWith(now);
  }
}

if (document.querySelector("[data-live]")) setInterval(refresh, SECONDS * 1000);
