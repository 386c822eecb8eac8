// Shows the view that the address names, and turns the form into addresses.
"use strict";

const LOOKUP_TIMEOUT_MS = 30000;
const lookup = {
  number: 0, // of the latest lookup
  place: null,
  isDeferred: true, // The applications are unknown until a box replies.
  listOfType: "keys", // the kind of list that choosing a type repeats
};

const askAbout = (path, request) => ask(path, JSON.stringify(request), LOOKUP_TIMEOUT_MS);

function fillForm({action, agent, type, key, status}) {
  byId("application").value = agent;
  showTypes(shown.view);
  if (action === "show") byId("entity").value = pathOf({type, key});
  if (action === "workflows") byId("outcome").value = status;
  if (action !== "keys" && action !== "workflows") return;
  lookup.listOfType = action;
  byId("type").value = type;
  if (byId("type").selectedIndex < 0) byId("type").value = "";
}

function decodedKey(text) {
  try {
    return decodeURIComponent(text);
  } catch {
    return text;
  }
}

// The result is not refreshed, so it says when it was read.
async function showAddress() {
  const number = ++lookup.number;
  lookup.place = null;
  lookup.isDeferred = !shown.view?.founded;
  if (lookup.isDeferred) return render("found");
  const isCurrent = () => number === lookup.number;
  const present = (content, footer) => {
    if (!isCurrent()) return;
    render("found", html("div", {"data-key": number}, content, html("p", {class: "muted footer"}, footer,
      html("a", {class: "link", href: `#${TOKEN}`}, "Close"))));
    byId("found").scrollIntoView({block: "nearest"});
  };
  try {
    const place = lookup.place = placeInAddress(shown.view.applications);
    if (place === null) return render("found");
    fillForm(place);
    render("found", html("p", {class: "muted"}, "Reading…"));
    const read = {show: readEntity, keys: readEntityList, workflows: readWorkflows}[place.action] || readWork;
    present(await read(place, isCurrent), [`Read from ${place.agent} at ${new Date().toLocaleTimeString()} · `,
      html("a", {class: "link", href: location.hash}, "Read again"), " · "]);
  } catch (error) {
    present(html("p", {}, marked("bad", withCode(error.message))));
  }
}

// Returns a few words for the browser's tab and history, or null.
function titleOfPlace() {
  const {place} = lookup;
  if (place === null) return null;
  if (place.action === "show") return pathOf(place);
  if (place.action === "workflows") return `Workflows, ${statusLabel(place.status)}`;
  return ITEM_LISTS[place.action] || "Entities";
}

function listFromForm(action) {
  const filters = {type: byId("type").value, status: byId("outcome").value};
  go(addressOf({action, agent: byId("application").value,
    ...Object.fromEntries(VIEW_PARAMETERS[action].map((name) => [name, filters[name]]))}));
}

byId("lookup").addEventListener("submit", (event) => {
  event.preventDefault();
  // A type has no slash, so any later one belongs to the key.
  const [type, ...key] = byId("entity").value.trim().split("/");
  go(addressOf({action: "show", agent: byId("application").value, type, key: decodedKey(key.join("/"))}));
});
for (const action of ["keys", "workflows", "parked", "tasks"]) {
  byId(action).addEventListener("click", () => listFromForm(action));
}
byId("type").addEventListener("change", () => listFromForm(lookup.listOfType));
byId("outcome").addEventListener("change", () => listFromForm("workflows"));
byId("application").addEventListener("change", () => showTypes(shown.view));
