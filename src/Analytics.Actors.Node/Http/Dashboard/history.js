// Shows a station's past results: forecasts against the measured values, and the latest results of the other modules that keep a history.
import { card, count, get, h, moduleLink, show, table } from "./parts.js";
import { timeChart } from "./chart.js";
import { deploymentMarks } from "./deployments.js";
import { timeOf } from "./courses.js";

const MINUTE = 60000;
const LISTED = 10;
const FORECASTS_MAX = 5000;
// A slow journal must not delay the rest of the page. The next refresh shows its response.
const WAIT_MS = 1000;

// The responses for the station that was shown last, and the selected lead time of each module.
let cache = { id: null, requests: new Map() };
const leads = new Map();

// Resolves to { page }, { error } or, while the first response is pending, {}.
async function load(id, module, limit) {
  if (cache.id !== id) cache = { id, requests: new Map() };
  const path = `api/v1/station/history?id=${encodeURIComponent(id)}&module=${encodeURIComponent(module)}&limit=${limit}`;
  if (!cache.requests.has(path)) cache.requests.set(path, { outcome: {}, dueMs: 0, pending: null });
  const request = cache.requests.get(path);
  if (!request.pending && Date.now() >= request.dueMs) {
    request.pending = get(path).then(page => ({ page }), error => ({ error })).then(outcome => {
      // The page refreshes every few seconds, which is too often for a long history.
      Object.assign(request, { outcome, pending: null, dueMs: Date.now() + Math.min(MINUTE, 20 * (outcome.page?.results.length ?? 0)) });
    });
  }
  await Promise.race([request.pending, new Promise(resolve => { setTimeout(resolve, WAIT_MS); })]);
  return request.outcome;
}

// A list in place of a number has one value per key, and counts as their sum, as in the scores.
function valueAt(values, lead) {
  const numbers = [[values].flat()[lead - 1]].flat().filter(Number.isFinite);
  return numbers.length > 0 ? numbers.reduce((total, value) => total + value) : null;
}

// Each period shows the newest forecast that was made `lead` periods before it. Rounding absorbs the shifts of daylight saving time.
function forecastPoints(results, forecast, lead) {
  const { measured, period_ms: period } = forecast;
  const first = measured[0][0];
  const values = new Map();
  for (const entry of results.filter(one => one.forecast_start != null)) {
    values.set(Math.round((entry.forecast_start - first) / period) + lead - 1, valueAt(entry.result[forecast.values], lead));
  }
  const timeAt = index => measured[index]?.[0] ?? measured.at(-1)[0] + (index - measured.length + 1) * period;
  return Array.from({ length: measured.length + lead }, (_, index) => [timeAt(index), values.get(index) ?? null]);
}

function leadText(ms) {
  const [unit, name] = [[1440 * MINUTE, "d"], [60 * MINUTE, "h"], [MINUTE, "min"], [1000, "s"]].find(([length]) => ms % length === 0) ?? [1, "ms"];
  return `${ms / unit} ${name}`;
}

function comparison(module, page, offsetMs) {
  const { forecast } = module;
  const lead = Math.min(leads.get(module.module) ?? 1, forecast.horizon);
  const points = forecastPoints(page.results, forecast, lead);
  const local = series => series.map(([at, value]) => [at + offsetMs, value]);
  const select = event => {
    leads.set(module.module, Number(event.target.value));
    show(event.target.closest(".past"), comparison(module, page, offsetMs));
  };
  return [
    h("p", null, h("label", null, "Lead time ", h("select", { onchange: select }, Array.from({ length: forecast.horizon }, (_, index) =>
      h("option", { value: index + 1, selected: index + 1 === lead }, leadText((index + 1) * forecast.period_ms)))))),
    timeChart({
      name: forecast.of, wide: true, now: Date.now() + offsetMs, marks: deploymentMarks(offsetMs),
      series: [{ name: "Measured", points: local(forecast.measured) }, { name: `Forecast ${leadText(lead * forecast.period_ms)} ahead`, points: local(points), expected: true }],
    }),
    points.every(([, value]) => value == null) && h("p", { class: "dim" }, "No stored forecast has a value for these periods at this lead time."),
    page.next && page.results[0].forecast_start > forecast.measured[0][0]
      && h("p", { class: "quiet" }, `The chart uses the latest ${count(page.results.length)} forecasts. "analytics history" prints all of them.`),
  ];
}

function listing(results, describe, zone) {
  return table([["Time"], ["Module"], ["Revision", "n"], ["Result"]], results.slice(-LISTED).reverse().map(entry => [
    [zone.second(entry.time), "word"], moduleLink(entry.module), `${entry.revision}${entry.recomputed ? " (recomputed)" : ""}`,
    describe(entry.result, JSON.stringify([entry.module, entry.time, entry.batch_id])),
  ]), "No results are stored yet.");
}

const status = error => h("p", { class: error ? "warn break" : "dim" }, error ? error.message : "Loading the history…");

// `shown` is the station, or null if it has no state. `describe(result, key)` renders one result.
export async function stationHistory(id, shown, describe, zone) {
  if (!shown) {
    const { page } = await load(id, "", LISTED);
    return page?.results.length > 0 && card("Past results", null, listing(page.results, describe, zone));
  }
  // Charts are in the station's local time. All UTC offsets are multiples of 15 minutes.
  const offsetMs = Math.round((timeOf(shown.local_time) - Date.now()) / (15 * MINUTE)) * 15 * MINUTE;
  return Promise.all(shown.modules.filter(module => module.history_seconds).map(async module => {
    const isDrawn = module.forecast?.measured.length > 0;
    const { page, error } = await load(id, module.module, isDrawn ? FORECASTS_MAX : LISTED);
    const content = !page ? status(error)
      : isDrawn ? h("div", { class: "past" }, comparison(module, page, offsetMs)) : listing(page.results, describe, zone);
    return card(isDrawn ? "Past forecasts" : "Past results", isDrawn ? `of ${module.module}, against the measured values` : `of ${module.module}`, content);
  }));
}
