import { card, count, get, h, link, since, stationLink, table } from "./parts.js";
import { attention } from "./attention.js";
import { fleetPage, fleetPath } from "./fleet.js";
import { browserZone } from "./zones.js";

const PAGE = 50;
const columns = [["Station"], ["Latest record"], ["Topics", "n"], ["Pending calls", "n"], ["Shard", "n"], [""]];

async function issues(query) {
  const [troubles, letters] = await Promise.all([get("api/v1/troubles?limit=500"), get("api/v1/dead-letters?state=open&limit=100")]);
  return { troubles, letters, prefix: query.get("prefix") || "" };
}

// Returns null if the pipeline has no states of connectors. It also does if a request fails, because the overview then shows the cause.
export async function fleetStart(query) {
  try {
    const response = await get(fleetPath(query));
    return response.fleet?.guns ? fleetPage(response, query, await issues(query)) : null;
  } catch {
    return null;
  }
}

export async function stations([], query) {
  const [prefix, after] = [query.get("prefix") || "", query.get("after") || ""];
  const isAll = query.get("list") === "all";
  const [fleet, found] = await Promise.all([!isAll && get(fleetPath(query)), issues(query)]);
  if (fleet.fleet) return fleetPage(fleet, query, found);
  const list = await get(`api/v1/stations?limit=${PAGE}&prefix=${encodeURIComponent(prefix)}&after=${encodeURIComponent(after)}`);
  const now = Date.now();
  const line = one => [stationLink(one.station), [since(one.newest, now), "word"], count(one.topics), count(one.calls_owed), count(one.shard),
    [one.paused ? "paused" : one.stale ? "node unreachable" : "", "warn"]];
  const address = more => `stations?${new URLSearchParams({ ...isAll && { list: "all" }, ...prefix && { prefix }, ...more })}`;
  const search = h("input", { type: "search", name: "prefix", value: prefix, "aria-label": "Station id prefix", placeholder: "Station id prefix" });
  return {
    title: "Stations",
    content: [
      h("div", { class: "head" }, h("h1", null, "Stations"), h("span", { class: "quiet" }, `${count(list.station_count)} in total`), list.fleet && h("span", { class: "buttons" }, link("stations", "Fleet"))),
      attention({ ...found, fleet: list.fleet }, browserZone),
      card(null, null,
        h("form", { role: "search", onsubmit: event => { event.preventDefault(); location.hash = `#/${address({ prefix: new FormData(event.target).get("prefix") })}`; } }, search, " ", h("button", null, "Search")),
        table(columns, list.stations.map(line), prefix ? `No station id starts with "${prefix}".` : "No stations yet. A station appears when its first record is received."),
        h("p", { class: "buttons" }, after && link(address({}), "First page"), list.next && link(address({ after: list.next }), "Next page"))),
    ],
  };
}
