// Conveniences for all pages, which also work without this script.
const REFRESH_MS = 3000;
const COPIED_MS = 2000;
const MICRO_PER_CENT = 10000;
const sliders = document.querySelectorAll(".gauge input");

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
    sliders.forEach(previewLimit);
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

// Moves a slider to the price in its field, and counts the day's prices within that limit.
function previewLimit(slider) {
  const limit = slider.closest(".limit");
  const field = limit.querySelector(".price input");
  const buys = field.name === "full_buy_below";
  const typed = parseFloat(field.value.replace(",", "."));
  slider.value = Number.isNaN(typed) ? slider[buys ? "max" : "min"] : typed;
  const position = `${(100 * (slider.value - slider.min)) / (slider.max - slider.min || 1)}%`;
  limit.querySelector(".accepted").setAttribute("x2", position);
  limit.querySelector(".knob").setAttribute("cx", position);
  const count = limit.querySelector("[data-prices]");
  const edge = Math.round(typed * MICRO_PER_CENT);
  // An empty field gives NaN, which excludes no price.
  const isWithin = (price) => !(buys ? price > edge : price < edge);
  if (count) count.textContent = count.dataset.prices.split(" ").map(Number).filter(isWithin).length;
}

for (const slider of sliders) {
  const limit = slider.closest(".limit");
  slider.hidden = false;
  slider.addEventListener("input", () => {
    limit.querySelector(".price input").value = slider.value.replace(".", slider.dataset.decimal);
  });
  limit.addEventListener("input", () => previewLimit(slider));
  previewLimit(slider);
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
