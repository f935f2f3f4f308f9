// Conveniences for all pages, which also work without this script.
const REFRESH_MS = 3000;

// Replaces the elements that have an id and the attribute data-live with their current version.
async function refresh() {
  const headers = { "x-refresh": "1" };
  const response = document.hidden ? null : await fetch(location.href, { headers }).catch(() => null);
  if (response?.ok) {
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    for (const element of document.querySelectorAll("[data-live]")) {
      const current = page.getElementById(element.id);
      // Replacing the element that has the focus would send a keyboard user back to the top.
      const isInUse = element.contains(document.activeElement);
      if (current && !isInUse && current.innerHTML !== element.innerHTML) element.replaceWith(current);
    }
  }
  setTimeout(refresh, REFRESH_MS);
}

if (document.querySelector("[data-live]")) setTimeout(refresh, REFRESH_MS);
document.querySelector(".settings .tabs [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
document.querySelector(".side [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
// This comes last, so that the page ends up scrolled to the error.
document.querySelector("[aria-invalid]")?.focus();
