// Gives each view of an application an address: #TOKEN/ACTION?agent=NAME&... A place is the object
// with that action and those parameters.
"use strict";

const VIEW_PARAMETERS = {show: ["type", "key"], keys: ["type", "from"], workflows: ["type", "status"], parked: [],
  tasks: [], sends: [], timers: ["until"]};

const tokenInAddress = () => location.hash.slice(1).split("/")[0];
const TOKEN = tokenInAddress();

function addressOf({action, ...parameters}) {
  return `#${TOKEN}/${action}?${new URLSearchParams(Object.entries(parameters).filter(([, value]) => value))}`;
}

// Returns null for the overview. Throws if the address names no view of these applications.
function placeInAddress(applications) {
  const [, action, query] = /^[^/]*\/?([^?]*)\??(.*)/s.exec(location.hash);
  if (action === "" && query === "") return null;
  const require = (condition, why) => {
    if (!condition) throw new Error(`This address is invalid: ${why}.`);
  };
  const requireAmong = (noun, value, known) =>
    require(known.includes(value), `unknown ${noun} \`${value}\`; expected ${known.join(", ")}`);
  requireAmong("view", action, Object.keys(VIEW_PARAMETERS));
  const given = Object.fromEntries(new URLSearchParams(query));
  for (const name of Object.keys(given)) requireAmong("parameter", name, ["agent", ...VIEW_PARAMETERS[action]]);
  require(applications.length > 0, "the service has no application");
  const place = {action, agent: applications[0], type: "", key: "", status: "open", from: "0", until: "", ...given};
  requireAmong("application", place.agent, applications);
  requireAmong("status", place.status, WORKFLOW_STATUSES);
  require(action !== "show" || (place.type && place.key), "an entity needs a `type` and a `key`");
  require(/^\d+$/.test(place.from), "`from` must be a whole number");
  return place;
}

// An observer may open no view, and so gets only the text.
function link(place, ...children) {
  return shown.view.is_observer ? children : html("a", {class: "link", href: addressOf(place)}, children);
}

// Going to the present address reads its view again.
function go(address) {
  if (address === location.hash) showAddress();
  else location.hash = address;
}

document.addEventListener("click", ({target}) => {
  if (target.closest("a")?.hash === location.hash) showAddress();
});
// A new token means a new server, whose surveys have other numbers.
window.addEventListener("hashchange", () => (tokenInAddress() === TOKEN ? showAddress() : location.reload()));
