// Which page an address names, and its refresh. An address says everything that a page shows: it can be sent to a colleague.
import { access, get, h, link, show, TokenWanted } from "./parts.js";
import { configuration } from "./configuration.js";
import { refreshDeployments } from "./deployments.js";
import { letters } from "./letters.js";
import { module, modules } from "./modules.js";
import { overview } from "./overview.js";
import { station } from "./station.js";
import { fleetStart, stations } from "./stations.js";
import { browserZone } from "./zones.js";

const start = async (rest, query) => await fleetStart(query) ?? overview();
const PAGES = { "": start, overview, stations, station, modules, module, "dead-letters": letters, configuration };
const REFRESH_MS = 3000;
const $ = id => document.getElementById(id);

let shown = null;
let shownView;
let timer;
let round = 0;

function place() {
  const [path, query] = location.hash.replace(/^#\/?/, "").split("?", 2);
  const [name, ...rest] = path.split("/").map(part => { try { return decodeURIComponent(part); } catch { return part; } });
  return { name, rest, query: new URLSearchParams(query) };
}

async function refresh() {
  clearTimeout(timer);
  const mine = ++round;
  const { name, rest, query } = place();
  const isNew = shown !== location.hash;
  const page = PAGES[name];
  refreshDeployments();
  let again = true;
  // A page that only changes its order or its range keeps the scroll position.
  let view;
  let section = name;
  try {
    const made = page ? await page(rest, query) : { title: "Page not found", content: [h("h1", null, "Page not found"), link("overview", "Overview")] };
    // Somebody has gone on meanwhile.
    if (mine !== round) return;
    $("access").hidden = true;
    view = made.view;
    section = made.section ?? name;
    $("zone").textContent = `Times in ${(made.zone ?? browserZone).name}`;
    if (isNew && !(view && view === shownView)) $("page").replaceChildren();
    show($("page"), made.content);
    document.title = `${made.title} · Analytics.Actors`;
    again = !made.once;
  } catch (failure) {
    if (mine !== round) return;
    if (failure instanceof TokenWanted) {
      $("access").hidden = false;
      again = false;
    }
    // What was there stays readable while a node restarts.
    if (isNew || failure instanceof TokenWanted) show($("page"), h("p", { class: "card bad break" }, failure.message));
  }

  if (isNew && !(view && view === shownView)) arrive(section);
  shownView = view;
  shown = location.hash;
  showHealth();
  if (again) timer = setTimeout(refresh, REFRESH_MS);
}

function arrive(name) {
  scrollTo(0, 0);
  const section = { "": "overview", station: "stations", module: "modules" }[name] ?? name;
  for (const entry of document.querySelectorAll("nav a")) {
    if (entry.getAttribute("href") === `#/${section}`) entry.setAttribute("aria-current", "page");
    else entry.removeAttribute("aria-current");
  }
  if (shown) $("page").focus({ preventScroll: true });
}

async function showHealth() {
  try {
    const health = await get("health");
    $("status").textContent = health.status;
    $("badge").className = `pill ${{ healthy: "good", starting: "warn", degraded: "warn", stopping: "warn" }[health.status] || "bad"}`;
    $("badge").title = ["The health of the nodes, Kafka and the database. It does not describe the chargers.", ...health.problems].join("\n");
    $("identity").textContent = `${health.group} / ${health.node} · version ${health.version} ·`;
  } catch (failure) {
    $("status").textContent = failure instanceof TokenWanted ? access.token ? "token rejected" : "token required" : "unreachable";
    $("badge").className = `pill ${failure instanceof TokenWanted ? "warn" : "bad"}`;
  }
}

$("find").onsubmit = event => {
  event.preventDefault();
  location.hash = `#/station/${encodeURIComponent($("station-id").value.trim())}`;
  $("station-id").value = "";
};
$("access").onsubmit = event => {
  event.preventDefault();
  access.token = $("token").value;
  $("token").value = "";
  refresh();
};
// An order may have changed what the page shows, also one that is not asked for again by itself.
$("order").onclose = refresh;
addEventListener("hashchange", refresh);
// Nobody looks: nobody asks.
addEventListener("visibilitychange", () => document.hidden ? clearTimeout(timer) : refresh());
refresh();
