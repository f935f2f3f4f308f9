// Conveniences for all pages, which also work without this script.
const REFRESH_MS = 3000;
const COPIED_MS = 2000;

function listDisclosures(element) {
  return [element, ...element.querySelectorAll("details")].filter((item) => item.matches("details"));
}

// Replaces the elements that have an id and the attribute data-live with their current version.
async function refresh() {
  const headers = { "x-refresh": "1" };
  const response = document.hidden ? null : await fetch(location.href, { headers }).catch(() => null);
  if (response?.ok) {
    const page = new DOMParser().parseFromString(await response.text(), "text/html");
    for (const element of document.querySelectorAll("[data-live]")) {
      const current = page.getElementById(element.id);
      // Replacing the element that has the focus would send a keyboard user back to the top, unless
      // it is a control without input whose successor can be found by its id.
      const focused = element.contains(document.activeElement) ? document.activeElement : null;
      const successor = focused?.matches("a, button, summary") && page.getElementById(focused.id);
      if (!current || (focused && !successor)) continue;
      const disclosures = listDisclosures(element);
      listDisclosures(current).forEach((details, index) => (details.open = disclosures[index]?.open));
      if (current.innerHTML === element.innerHTML) continue;
      element.replaceWith(current);
      if (successor) successor.focus({ preventScroll: true });
    }
  }
  setTimeout(refresh, REFRESH_MS);
}

// Copies a button's data-copy, and shows its data-done for a moment.
async function copyText(button) {
  try {
    await navigator.clipboard.writeText(button.dataset.copy);
  } catch {
    // Without HTTPS or permission there is no clipboard API, but the older command works.
    const supply = (event) => {
      event.clipboardData.setData("text/plain", button.dataset.copy);
      event.preventDefault();
    };
    document.addEventListener("copy", supply);
    const isCopied = document.execCommand("copy");
    document.removeEventListener("copy", supply);
    if (!isCopied) return;
  }
  button.dataset.label ??= button.textContent;
  button.textContent = button.dataset.done;
  setTimeout(() => (button.textContent = button.dataset.label), COPIED_MS);
}

for (const button of document.querySelectorAll("[data-copy]")) {
  button.hidden = false;
  button.ariaLive = "polite";
  button.addEventListener("click", () => copyText(button));
}
// Cards are folded to keep a phone's page short. A wide screen has room for them.
if (matchMedia("(min-width: 900px)").matches) {
  for (const card of document.querySelectorAll("details.folded")) card.open = true;
}
if (document.querySelector("[data-live]")) setTimeout(refresh, REFRESH_MS);
document.querySelector(".settings .tabs [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
document.querySelector(".side [aria-current]")?.scrollIntoView({ block: "nearest", inline: "center" });
// This comes last, so that the page ends up scrolled to the error.
document.querySelector("[aria-invalid]")?.focus();
