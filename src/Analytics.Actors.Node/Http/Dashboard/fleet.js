// The fleet's page: the connectors by state, the uptime, the current problems, and the stations, which can be sorted and filtered.
import { card, count, download, h, link, plural, sentence, stationLink, sum, table } from "./parts.js";
import { attention } from "./attention.js";
import { DOWN_STATES, duration, failedText, isBelowTarget, STATES, stateMark, uptimeText } from "./guns.js";
import { uptimeCharts } from "./trend.js";
import { zoneOf } from "./zones.js";

const PAGE = 50;
const FILTERS = ["prefix", "site", "state", "uptime", "failed"];
const SORTS = { state: "Longest outage", uptime: "Lowest uptime", failed: "Most failed attempts", id: "Station id" };

// The page's address has the uptime in percent, and the API takes a fraction.
export function fleetPath(query, route = "fleet") {
  const uptime = query.get("uptime");
  const given = {
    limit: PAGE, period: query.get("period"), site: query.get("site"),
    prefix: query.get("prefix"), state: query.get("state"), min_failed: query.get("failed"),
    uptime_below: uptime && (Number.isFinite(+uptime) ? (uptime / 100).toFixed(10) : uptime),
    sort: query.get("sort"), reverse: query.get("reverse"), offset: query.get("offset"),
  };
  return `api/v1/${route}?${withValues(given)}`;
}

const withValues = parameters => new URLSearchParams(Object.entries(parameters).filter(([, value]) => value));
const address = (query, changes) => `stations?${withValues({ ...Object.fromEntries(query), offset: null, ...changes })}`;

export function fleetPage(response, query, issues) {
  const { fleet } = response;
  const guns = fleet.guns && `${plural(sum(STATES, state => fleet.guns[state]), "connector")} at `;
  const zone = zoneOf(fleet.time_zone);
  const problems = attention({ ...issues, fleet }, zone);
  // A filtered or sorted list moves up, where the user sees it after a click on a tile.
  const isListFirst = [...query.keys()].some(name => name !== "period");
  return {
    title: "Fleet",
    section: "stations",
    zone,
    view: `fleet ${isListFirst} ${query.get("offset") ?? 0}`,
    content: [
      h("div", { class: "head" }, h("h1", null, "Fleet"), h("span", { class: "quiet" }, guns, plural(fleet.station_count, "station")),
        h("span", { class: "buttons" }, periodChoice(fleet, query), link("stations?list=all", "All stations and their shards"), csvButton(query))),
      h("section", { class: "card caution", hidden: fleet.warnings.length === 0 },
        fleet.warnings.map(text => h("p", { class: "break" }, sentence(zone.inMessage(text))))),
      h("div", { class: "tiles eight" }, tiles(fleet, query)),
      h("div", { class: "stack", hidden: isListFirst }, !isListFirst && [fleet.guns && uptimeCharts(fleet, query), problems]),
      card("Stations", `uptime and attempts of ${periodName(fleet)}`, filters(fleet, query, response.stations), list(response, query),
        pager(response, query)),
      isListFirst && problems,
    ],
  };
}

const uptimeKind = (figures, fleet) => isBelowTarget(figures, fleet) && "bad";

const RECENT = { "30d": "30 days", "12m": "12 months" };
const monthName = month => new Date(`${month}-15T00:00Z`).toLocaleDateString("en-US", { month: "long", year: "numeric", timeZone: "UTC" });
const periodName = ({ period = "30d" }) => period in RECENT ? `the last ${RECENT[period]}` : monthName(period);

function periodChoice({ period, months }, query) {
  if (!months) return null;
  const choices = [...Object.entries(RECENT).map(([value, name]) => [value, `Last ${name}`]), ...months.map(month => [month, monthName(month)])];
  const onchange = ({ target }) => { location.hash = `#/${address(query, { period: target.value === "30d" ? null : target.value })}`; };
  return h("select", { name: "period", "aria-label": "Period", "data-key": period, onchange },
    choices.map(([value, text]) => h("option", { value, selected: value === period }, text)));
}

const sitesOf = station => [...new Set(station.guns.map(gun => gun.site))].filter(site => site && site !== station.station);
const hasSites = stations => stations.some(station => sitesOf(station).length > 0);

function tiles(fleet, query) {
  const kept = withValues({ prefix: query.get("prefix"), site: query.get("site"), period: query.get("period") });
  const period = RECENT[fleet.period ?? "30d"] ?? fleet.period;
  const tile = (name, value, kind, changes) => h("a", { class: "tile", href: `#/${address(kept, changes)}` },
    h("span", { class: "quiet" }, name), h("b", { class: kind }, value));
  const ofState = state => tile(stateMark(state), count(fleet.guns[state]), DOWN_STATES.includes(state) && fleet.guns[state] > 0 && "bad", { state });
  return [
    fleet.guns && [STATES.map(ofState), tile(`uptime, ${period}`, uptimeText(fleet), uptimeKind(fleet, fleet), { sort: "uptime" })],
    fleet.attempts != null && tile("failed attempts", [count(fleet.failed_attempts), h("small", null, ` of ${count(fleet.attempts)}`)], null, { sort: "failed" }),
  ];
}

function csvButton(query) {
  const onclick = async ({ target }) => {
    target.setCustomValidity("");
    try {
      await download(fleetPath(query, "fleet.csv"), "fleet.csv");
    } catch (failure) {
      target.setCustomValidity(`The download failed. ${failure.message}`);
      target.reportValidity();
    }
  };
  return h("button", { onclick, title: "One row per connector of the stations that match the filters" }, "Download CSV");
}

function filters(fleet, query, stations) {
  const field = (label, control) => h("label", null, h("small", null, label), control);
  const input = (name, options) => h("input", { name, value: query.get(name), ...options });
  const select = (name, choices) => h("select", { name, onchange: event => event.target.form.requestSubmit() },
    choices.map(([value, text]) => h("option", { value, selected: value === query.get(name) }, text)));
  const sorts = Object.entries(SORTS).filter(([sort]) => sort === "id" || (sort === "failed" ? fleet.attempts != null : fleet.guns));
  const onsubmit = event => {
    event.preventDefault();
    const given = Object.fromEntries(new FormData(event.target));
    location.hash = `#/${address(query, { ...given, reverse: given.sort === sortOf(fleet, query) && query.get("reverse") })}`;
  };
  return h("form", { class: "filters", role: "search", "data-key": String(query), onsubmit },
    field("Station id prefix", input("prefix", { type: "search" })),
    (hasSites(stations) || query.has("site")) && field("Site", input("site", { type: "search" })),
    fleet.guns && field("Has a connector that is", select("state", [["", "in any state"], ...["down", ...STATES].map(state => [state, state])])),
    fleet.guns && field("Uptime below (%)", input("uptime", { type: "number", min: 0, max: 100, step: "any" })),
    fleet.attempts != null && field("Min. failed attempts", input("failed", { type: "number", min: 0, step: 1 })),
    field("Sort by", select("sort", fleet.guns ? sorts : sorts.reverse())),
    h("button", null, "Apply"),
    isFiltered(query) && link(address(query, Object.fromEntries(FILTERS.map(name => [name, null]))), "Clear filters"));
}

const isFiltered = query => FILTERS.some(name => query.get(name));
const sortOf = (fleet, query) => query.get("sort") || (fleet.guns ? "state" : "id");

function list({ fleet, stations }, query) {
  const sortable = (name, kind, sort) => {
    const isCurrent = sortOf(fleet, query) === sort;
    const isReversed = isCurrent && query.get("reverse") === "true";
    const arrow = isReversed === (sort === "uptime" || sort === "id") ? " ▼" : " ▲";
    return [name, kind, link(address(query, { sort, reverse: isCurrent && !isReversed }), isCurrent ? name + arrow : name)];
  };
  const columns = [
    [sortable("Station", null, "id"), station => stationLink(station.station)],
    hasSites(stations) && [["Site"], station => h("span", { class: "states" }, sitesOf(station).map(site => link(address(query, { site }), site)))],
    fleet.guns && [["Connectors"], gunStates],
    fleet.guns && [sortable("Down for", "n", "state"), station => station.down_since == null ? "" : [duration(fleet.time - station.down_since), "bad"]],
    fleet.guns && [sortable("Uptime", "n", "uptime"), station => [uptimeText(station), uptimeKind(station, fleet)]],
    fleet.attempts != null && [sortable("Failed attempts", "n", "failed"), station => [failedText(station), station.failed_attempts > 0 ? "" : "dim"]],
  ].filter(Boolean);
  const empty = fleet.station_count === 0 ? "No connectors yet. A connector appears when its charger sends a message." : "No station matches.";
  return table(columns.map(([column]) => column), stations.map(station => columns.map(([, cell]) => cell(station))), empty);
}

function gunStates(station) {
  const counts = STATES.map(state => [state, station.guns.filter(gun => gun.state === state).length]).filter(([, guns]) => guns > 0);
  const absent = station.guns.filter(gun => gun.in_service === false).length;
  return h("span", { class: "states" }, counts.map(([state, guns]) => stateMark(state, `${guns} ${state}`)),
    absent > 0 && h("span", { class: "dim" }, `${absent} out of service`));
}

function pager({ matching, stations, next_offset: next }, query) {
  const offset = Number(query.get("offset"));
  return h("p", { class: "pager" },
    stations.length > 0 && h("span", { class: "quiet" }, `${count(offset + 1)} to ${count(offset + stations.length)} of ${count(matching)}`),
    offset > 0 && link(address(query, { offset: Math.max(0, Math.min(offset, matching) - PAGE) }), "Previous page"),
    next && link(address(query, { offset: next }), "Next page"));
}
