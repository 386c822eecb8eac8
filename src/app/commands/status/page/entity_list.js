// Lists the entities of an application on request. The server sends them in batches of many pages.
"use strict";

const ENTITIES_PER_PAGE = 60;
let listing = null; // the agent and type, the entities read so far, and the cursor of the next batch
let listOfType = listEntities; // Choosing a type repeats the latest kind of list.

function showTypes(view) {
  render("type", html("option", {value: ""}, "all types"),
    (view.types[byId("application").value] || []).map((name) => html("option", {"data-key": name, value: name}, name)));
}

async function readBatch(list) {
  const {agent, type, cursor} = list;
  const batch = await ask("keys", JSON.stringify({agent, type, cursor}), LOOKUP_TIMEOUT_MS);
  // Another click may have read this batch meanwhile.
  if (list.cursor !== cursor) return;
  const nameOf = (entity) => ({name: `${entity.type}/${entity.key}`});
  batch.entities.sort((one, other) => byName(nameOf(one), nameOf(other)));
  list.isSorted = list.entities.length === 0 && batch.cursor === null;
  list.entities = list.entities.concat(batch.entities);
  list.cursor = batch.cursor;
}

function entityPage({agent, type, entities, cursor, isSorted}, first) {
  if (entities.length === 0) return html("p", {}, `${agent} has no entities${type && ` of type ${type}`}.`);
  const end = Math.min(first + ENTITIES_PER_PAGE, entities.length);
  const total = `${cursor === null ? "" : "at least "}${formatCount(entities.length)}`;
  const turn = (id, label, to, isPossible) =>
    html("button", {type: "button", id, "data-first": to, disabled: !isPossible && ""}, label);
  return [html("div", {class: "heading"},
    html("h3", {}, `Entities of ${agent}: ${formatCount(first + 1)} to ${formatCount(end)} of ${total}`,
      !isSorted && html("small", {class: "muted"}, " · sorted only within each batch that is read")),
    entities.length > ENTITIES_PER_PAGE && html("span", {},
      turn("previous", "Previous", first - ENTITIES_PER_PAGE, first > 0), " ",
      turn("next", "Next", end, end < entities.length))),
  html("ul", {}, entities.slice(first, end).map((entity) =>
    html("li", {title: `${entity.type}/${entity.key}`}, entityLink(entity))))];
}

async function showEntitiesFrom(first) {
  const list = listing;
  list.first = first;
  const present = (content) => list === listing && list.first === first && render("listed", content);
  try {
    // One entity beyond the page shows whether there is a next one.
    while (list.cursor !== null && list.entities.length <= first + ENTITIES_PER_PAGE) await readBatch(list);
    present(entityPage(list, first));
  } catch (error) {
    present(html("p", {}, marked("bad", withCode(error.message))));
  }
}

function listEntities() {
  listOfType = listEntities;
  listing = {agent: byId("application").value, type: byId("type").value, entities: [], cursor: []};
  render("listed", html("p", {class: "muted"}, "Reading…"));
  showEntitiesFrom(0);
}

byId("keys").addEventListener("click", listEntities);
byId("type").addEventListener("change", () => listOfType());
byId("application").addEventListener("change", () => {
  listing = null;
  render("listed");
  showTypes(shown.view);
});
byId("listed").addEventListener("click", ({target}) => {
  if (target.dataset.first) showEntitiesFrom(Number(target.dataset.first));
});
