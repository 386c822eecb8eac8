// Lists the entities of an application. The server sends them in batches of many pages.
"use strict";

const ENTITIES_PER_PAGE = 60;
const SKIPPED_ENTITIES_MAX = 20000; // An address may point anywhere, and the list can only be read in order.
let listing = null; // the agent and type, the entities read so far, and the cursor of the next batch

function showTypes(view) {
  render("type", html("option", {value: ""}, "all types"),
    (view.types[byId("application").value] || []).map((name) => html("option", {"data-key": name, value: name}, name)));
}

async function readBatch(list) {
  const {agent, type, cursor} = list;
  const batch = await askAbout("keys", {agent, type, cursor});
  // Another click may have read this batch meanwhile.
  if (list.cursor !== cursor) return;
  const nameOf = (entity) => ({name: `${entity.type}/${entity.key}`});
  batch.entities.sort((one, other) => byName(nameOf(one), nameOf(other)));
  list.isSorted = list.entities.length === 0 && batch.cursor === null;
  list.entities = list.entities.concat(batch.entities);
  list.cursor = batch.cursor;
}

function entityPage({agent, type, entities, cursor, isSorted}, first) {
  const turn = (id, label, from) =>
    html("a", {id, class: "link", href: addressOf({action: "keys", agent, type, from})}, label);
  if (entities.length === 0) return html("p", {}, `${agent} has no entities${type && ` of type ${type}`}.`);
  if (first >= entities.length) {
    return html("p", {}, `The list ends after ${counted(entities.length, "entity", "entities")}. `,
      turn("previous", "Go to its start", 0));
  }
  const end = Math.min(first + ENTITIES_PER_PAGE, entities.length);
  const total = formatBound(entities.length, cursor === null);
  return [html("div", {class: "heading"},
    html("h2", {}, `Entities of ${agent}: ${formatCount(first + 1)} to ${formatCount(end)} of ${total}`,
      !isSorted && html("small", {class: "muted"}, " · sorted only within each batch that is read")),
    first > 0 && turn("previous", "Previous", Math.max(0, first - ENTITIES_PER_PAGE)),
    end < entities.length && turn("next", "Next", end)),
  html("ul", {class: "keys"}, entities.slice(first, end).map((entity) => html("li", {}, entityLink(entity))))];
}

// The first page begins a new listing, which the later pages continue.
async function readEntityList({agent, type, from}, isCurrent) {
  const first = Number(from);
  if (first === 0 || listing?.agent !== agent || listing.type !== type) listing = {agent, type, entities: [], cursor: []};
  const list = listing;
  if (first > list.entities.length + SKIPPED_ENTITIES_MAX) {
    return html("p", {}, "This position is too far into the list. ",
      html("a", {id: "previous", class: "link", href: addressOf({action: "keys", agent, type})}, "Go to its start"));
  }
  // One entity beyond the page shows whether there is a next one.
  while (isCurrent() && list.cursor !== null && list.entities.length <= first + ENTITIES_PER_PAGE) await readBatch(list);
  return isCurrent() && entityPage(list, first);
}
