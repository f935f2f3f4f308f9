// Conveniences for all pages, which also work without this script.
const REFRESH_MS = 3000;
const TIMEOUT_MS = 15000;
const STALE_MS = 5000; // One failed refresh is no lost connection yet.
const COPIED_MS = 2000;
const MICRO_PER_CENT = 10000;
const sliders = document.querySelectorAll(".gauge input");
let answeredAt = Date.now();

function listDisclosures(element) {
  return [element, ...element.querySelectorAll("details")].filter((item) => item.matches("details"));
}

// Returns the element that takes the focus when `current` replaces `element`.
function findSuccessor(element, current) {
  const focused = document.activeElement;
  const twin = current.ownerDocument.getElementById(focused.id);
  if (twin) return twin;
  const peers = [...current.querySelectorAll(focused.localName)];
  const sameLink = peers.find((peer) => peer.href && peer.href === focused.href);
  const index = [...element.querySelectorAll(focused.localName)].indexOf(focused);
  // The button in the same place could do something else, such as cancel another order.
  return sameLink ?? (focused.matches("button") ? null : peers[index]) ?? current;
}

// Replaces the elements that have an id and the attribute data-live with their version in a page.
// Returns false if one had to wait for the user.
function replaceLiveElements(page) {
  let isComplete = true;
  for (const element of document.querySelectorAll("[data-live]")) {
    const current = page.getElementById(element.id);
    if (!current) {
      element.toggleAttribute("hidden", true);
      continue;
    }
    const disclosures = listDisclosures(element);
    listDisclosures(current).forEach((details, index) => (details.open = disclosures[index]?.open));
    if (current.isEqualNode(element)) continue;
    const hasFocus = element.contains(document.activeElement);
    if (hasFocus && document.activeElement.matches("input, select, textarea")) {
      isComplete = false;
      continue;
    }
    // Without a successor, a keyboard user would be sent back to the top.
    const successor = hasFocus ? findSuccessor(element, current) : null;
    element.replaceWith(current);
    if (successor?.tabIndex < 0) successor.tabIndex = -1;
    successor?.focus({ preventScroll: true });
  }
  sliders.forEach(previewLimit);
  return isComplete;
}

// Updates the page, and returns its state: "live", or the name of a text of #freshness.
async function update() {
  const options = { headers: { "x-refresh": "1" }, signal: AbortSignal.timeout(TIMEOUT_MS) };
  const response = await fetch(location.href, options);
  if (response.status >= 500) return "lost";
  // An ended session leads to the sign-in page.
  if (response.redirected || !response.ok) return "ended";
  const page = new DOMParser().parseFromString(await response.text(), "text/html");
  return replaceLiveElements(page) ? "live" : "held";
}

async function refresh() {
  if (!document.hidden) {
    const state = await update().catch(() => "lost");
    if (state !== "lost") answeredAt = Date.now();
    if (state !== "lost" || Date.now() - answeredAt > STALE_MS) showFreshness(state);
  }
  setTimeout(refresh, REFRESH_MS);
}

function showFreshness(state) {
  // Setting the same text again would make a screen reader repeat it.
  if (document.body.dataset.freshness === state) return;
  document.body.dataset.freshness = state;
  const banner = document.getElementById("freshness");
  banner.textContent = banner.dataset[state] ?? "";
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
