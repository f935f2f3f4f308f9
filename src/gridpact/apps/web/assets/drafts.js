// Keeps the edits in a form with data-draft while another form of the page is submitted.
const DRAFTS_KEY = `drafts ${document.currentScript.dataset.owner}`;
const draftForms = document.querySelectorAll("form[data-draft]");

const isTicked = (field) => field.type === "checkbox" || field.type === "radio";
const identify = (field) => [field.form.id, field.name, isTicked(field) ? field.value : ""].join(" ");
const getState = (field) => (isTicked(field) ? field.checked : field.value);

function restoreDraft(form, drafts) {
  const fields = [...form.elements].filter((field) => identify(field) in drafts && drafts[identify(field)] !== getState(field));
  for (const field of fields) {
    field[isTicked(field) ? "checked" : "value"] = drafts[identify(field)];
    field.dispatchEvent(new Event("input", { bubbles: true }));
    for (let fold = field.closest("details"); fold; fold = fold.parentElement.closest("details")) fold.open = true;
  }
  // Without this notice, the other form's confirmation would seem to cover these fields too.
  if (fields.length) form.prepend(Object.assign(document.createElement("p"), { className: "notice wait", role: "status", textContent: form.dataset.draft }));
}

const storedDrafts = JSON.parse(sessionStorage.getItem(DRAFTS_KEY) ?? "{}");
sessionStorage.removeItem(DRAFTS_KEY);
const draftFields = [...draftForms].flatMap((form) => [...form.elements]).filter((field) => field.name && field.type !== "hidden");
const shownStates = new Map(draftFields.map((field) => [field, getState(field)]));
for (const form of draftForms) restoreDraft(form, storedDrafts);
document.addEventListener("submit", (event) => {
  // Signing out must leave nothing behind, so only the forms of the page's content count.
  if (!event.target.matches("[data-draft], #stored-prices form")) return;
  const edited = draftFields.filter((field) => field.form !== event.target && getState(field) !== shownStates.get(field));
  sessionStorage.setItem(DRAFTS_KEY, JSON.stringify(Object.fromEntries(edited.map((field) => [identify(field), getState(field)]))));
});
