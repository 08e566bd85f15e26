import { card, count, get, h, link, moduleLink, number, outcomeText, plural, since, span, steerButton, table, took, way } from "./parts.js";
import { labelOr, timeChart } from "./chart.js";
import { bandsOf, chartsOf, coursesOf, forecastOf, tariffOf, timeOf } from "./courses.js";
import { deploymentMarks } from "./deployments.js";
import { reliabilityPreview } from "./guns.js";
import { stationHistory } from "./history.js";
import { stationScores } from "./scores.js";
import { stationGuns } from "./timeline.js";
import { zoneOf } from "./zones.js";

const path = id => `api/v1/station?id=${encodeURIComponent(id)}`;

export async function station([id], query) {
  const [shown, why, letters] = await Promise.all([
    get(path(id)).catch(failure => failure.status === 404 ? null : Promise.reject(failure)),
    get(`api/v1/station/why?id=${encodeURIComponent(id)}`).catch(failure => failure.status === 404 ? {} : Promise.reject(failure)),
    get(`api/v1/dead-letters?limit=10&station=${encodeURIComponent(id)}`).catch(() => []),
  ]);
  const zone = zoneOf(shown?.time_zone ?? shown?.reliability?.time_zone);
  const past = await stationHistory(id, shown, (result, key) => h("details", { "data-key": key }, h("summary", null, gist(result, zone)), members(result)), zone);
  const now = Date.now();
  if (!shown) return { title: id, zone, content: [h("h1", { class: "break" }, id), reasons(why, zone), past, dead(letters, zone)] };

  const outputs = resultsOf(shown);
  const at = timeOf(shown.local_time);
  const tariff = Object.values(shown.windows).map(window => tariffOf(window.input, shown.code_tables?.tariffKinds)).find(Boolean);
  const { charts, plans } = draw(shown, outputs, tariff, at);
  return {
    title: id,
    zone,
    view: `station ${id}`,
    content: [
      h("div", { class: "head" },
        why.ok && h("span", { class: "pill good" }, "OK"),
        h("h1", { class: "break" }, id),
        shown.paused && h("span", { class: "pill warn" }, "paused"),
        shown.stale && h("span", { class: "pill warn" }, `Stored state${shown.age_seconds == null ? "" : ` from ${span(shown.age_seconds)} ago`}: ${shown.node ? `${shown.node} is unreachable` : "the shard has no owner"}`),
        h("span", { class: "quiet" }, `Latest record: ${since(shown.newest, now)} · Shard ${shown.shard} on ${shown.node ?? "no node"} · ${plural(shown.calls_owed, "pending call")}`),
        orders(shown)),
      reasons(why, zone),
      stationGuns(shown.reliability, query, zone),
      h("div", { class: "charts" }, charts),
      card("Results", "the latest outcome of each module", results(shown, outputs, now, zone)),
      stationScores(shown.modules),
      past,
      card("Module calls for the latest record", null, wave(shown, zone)),
      plans.length > 0 && card("Forecasts and plans", null, h("div", { class: "charts" }, plans)),
      dead(letters, zone),
      card("Windows", `the current module input, in the station's local time (now ${shown.local_time})`, Object.entries(shown.windows).filter(([topic]) => !isOutput(shown, topic)).map(([topic, window]) =>
        h("details", { "data-key": topic }, h("summary", null, topic, " ", h("small", null, window.failed ? h("span", { class: "bad" }, window.failed)
          : window.empty ? "empty" : `${span(window.age_seconds)} old, ${count(window.bytes)} bytes${window.first_period_end ? `; no input until the first period ends at ${zone.second(window.first_period_end)}` : ""}`)), members(window.input)))),
    ],
  };
}

const isOutput = (shown, topic) => shown.modules.some(module => module.output === topic);

function orders(shown) {
  const body = { id: shown.station };
  return h("span", { class: "buttons" },
    shown.paused
      ? steerButton("Resume", "Resume", `New records of station ${shown.station} will trigger module calls again.`, "api/v1/station/resume", body, () => "Resumed.")
      : steerButton("Pause", "Pause", `Module calls for station ${shown.station} will be skipped, so batches do not wait for it. Its windows will still be updated.`, "api/v1/station/pause", body, () => "Paused."),
    steerButton("Forget", "Forget", `The windows, pending calls, timers and past results of station ${shown.station} will be deleted. Its next record re-creates the station.`, "api/v1/station/forget", body, () => "The station's state was deleted."));
}

// Of modules that others depend on the window holds the result; of the others the station keeps the last one.
function resultsOf(shown) {
  const found = new Map();
  for (const module of shown.modules) {
    const result = shown.results?.[module.module] ?? shown.windows[module.output]?.input;
    if (result) found.set(module.module, result);
  }
  return found;
}

function draw(shown, outputs, tariff, now) {
  const forecasts = new Map([...outputs].map(([name, result]) => [name, forecastOf(result)]).filter(([, course]) => course));
  const marks = deploymentMarks(Math.round((now - Date.now()) / 900000) * 900000);
  const charts = [];
  const used = new Set();
  for (const [topic, window] of Object.entries(shown.windows).filter(([topic]) => !isOutput(shown, topic))) {
    for (const { unit, series } of chartsOf(coursesOf(window.input))) {
      const last = Math.max(...series.map(one => one.points.at(-1)[0]));
      const continued = shown.modules.filter(module => !used.has(module.module) && module.available_topics.includes(topic) && goesOn(forecasts.get(module.module), series, unit, last));
      continued.forEach(module => used.add(module.module));
      const all = [...series, ...continued.map(module => ({ ...forecasts.get(module.module), name: `Forecast (${module.module})` }))];
      const from = all[0].points[0][0];
      const isLoad = series.some(one => one.stacked);
      charts.push([isLoad ? 0 : 1, timeChart({ name: title(topic), wide: isLoad, unit, series: all, now, marks, bands: isLoad ? bandsOf(tariff, from, Math.max(...all.map(one => one.points.at(-1)[0]))) : [] })]);
    }
  }
  const plans = [...outputs].filter(([name]) => !used.has(name)).flatMap(([name, result]) => chartsOf(coursesOf(result)).map(({ unit, series }) =>
    timeChart({ name: series.length > 1 ? name : `${name}: ${labelOr(series[0].name, "Series 1")}`, unit, series, now, marks })));
  return { charts: charts.sort((one, other) => one[0] - other[0]).map(([, chart]) => chart), plans };
}

// It begins where the measured course ends, and is of its size.
function goesOn(forecast, series, unit, last) {
  if (!forecast || (forecast.unit && unit && forecast.unit !== unit)) return false;
  // Of the highest few are left out: one may be in another unit.
  const most = courses => { const sizes = courses.flatMap(one => one.points.map(point => Math.abs(point[1] ?? 0))).sort((one, other) => one - other); return sizes[Math.floor((sizes.length - 1) * 0.95)]; };
  const [ahead, before] = [most([forecast]), most(series)];
  return Math.abs(forecast.points[0][0] - last) <= 26 * 3600000 && (ahead === 0 || before === 0 || (ahead / before < 8 && before / ahead < 8));
}

const title = topic => topic.replace(/^SCHEDULE-/, "").replaceAll("-", " ").toLowerCase().replace(/^./, first => first.toUpperCase());

function results(shown, outputs, now, zone) {
  return table([["Module"], ["Completed"], ["Duration", "n"], ["Outcome"]], shown.modules.map(module => {
    const answer = shown.answers.find(one => one.module === module.module);
    const result = outputs.get(module.module);
    const missing = [...module.missing_topics, ...module.failed_topics];
    // Most calls of reliability have no result, and its preview has its own times.
    const isOlder = result && answer && answer.outcome !== "result" && !reliabilityPreview(result, zone);
    const what = answer && answer.outcome === "error" ? h("span", { class: "bad" }, answer.reason)
      : isOlder ? h("details", { "data-key": module.module }, h("summary", { class: "dim" }, `${noResult(answer)} · Previous result: ${gist(result, zone)}`), members(result))
      : result ? h("details", { "data-key": module.module }, h("summary", null, gist(result, zone)), members(result))
      : answer ? h("span", { class: "dim" }, noResult(answer))
      : h("span", { class: "dim" }, !module.ready ? `Waiting for ${missing.join(", ") || "its input topics"}`
        : shown.calls.some(call => call.module === module.module) ? "Call in progress" : "Not called yet");
    const age = shown.windows[module.output]?.age_seconds;
    return [moduleLink(module.module), [answer ? since(answer.time, now) : age == null ? "" : `${span(age)} ago`, "word"], took(answer), what];
  }), "No modules are enabled.");
}

const noResult = answer => answer.reason ? answer.reason.replace(/^the /, "The ") : "No result";

// The first plain values of a result, in a line.
const gist = (result, zone) => reliabilityPreview(result, zone) || Object.entries(result).filter(([name, value]) => name !== "station_id" && (typeof value === "number" || (typeof value === "string" && value.length < 40)))
  .slice(0, 4).map(([name, value]) => `${name} ${typeof value === "number" ? number(value) : value}`).join(" · ") || Object.keys(result).slice(0, 4).join(", ");

// The calls that the newest record has caused, one behind the other, on one scale.
function wave(shown, zone) {
  const newest = shown.answers.find(answer => answer.began != null && answer.batch_id);
  if (!newest) return h("p", { class: "dim" }, "No recent module calls are recorded on this node.");
  const calls = shown.answers.filter(answer => answer.batch_id === newest.batch_id).reverse();
  const begin = Math.min(...calls.map(call => call.began ?? call.time));
  const tookMs = call => (call.took_us ?? 0) / 1000;
  const length = Math.max(0.001, ...calls.map(call => Math.max(call.time, (call.began ?? call.time) + tookMs(call)) - begin));
  return [h("p", { class: "quiet break" }, `${newest.batch_id} · ${zone.second(begin)} · ${span(length / 1000)}`),
    h("ol", { class: "wave" }, calls.map(call => {
      const bar = h("i", { class: call.outcome });
      const from = ((call.began ?? call.time) - begin) / length * 100;
      bar.style.marginLeft = `${Math.min(98, from)}%`;
      bar.style.width = `${Math.max(2, tookMs(call) / length * 100)}%`;
      return h("li", null, h("span", null, moduleLink(call.module), h("small", null, ` ${outcomeText(call.outcome)}${took(call) && `, ${took(call)}`}${call.after.length > 0 ? `, after ${call.after.join(", ")}` : ""}`)),
        h("span", { class: "way" }, bar), call.reason && h("small", { class: call.outcome === "error" ? "bad" : "quiet" }, call.reason));
    }))];
}

const dead = (letters, zone) => letters.length > 0 && card("Dead letters", "records of this station that could not be processed", table([["Id"], ["Created"], ["Topic"], ["Reason"]],
  letters.map(letter => [link(`dead-letters/${letter.id}`, letter.id), [zone.second(letter.timestamp), "word"], [letter.topic, "break"], `${letter.reason}: ${letter.detail}`])));

// Problems are always visible. Notes describe normal activity, so they are collapsed.
function reasons(why, zone) {
  const findings = why.findings || [];
  if (!why.summary && findings.length === 0) return null;
  const [problems, notes] = [findings.filter(finding => finding.severity !== "info"), findings.filter(finding => finding.severity === "info")];
  const list = items => h("ul", { class: "findings" }, items.map(finding =>
    h("li", { class: "break" }, zone.inMessage(finding.what), finding.detail && h("div", { class: "quiet" }, zone.inMessage(finding.detail)), finding.next && h("code", null, way(finding.next)))));
  return h("section", { class: `card diagnosis${why.ok ? "" : " alarm"}` }, h("p", { class: `strong break${why.ok ? " good" : ""}` }, zone.inMessage(why.summary ?? "")), problems.length > 0 && list(problems),
    notes.length > 0 && h("details", { "data-key": "notes" }, h("summary", { class: "quiet" }, plural(notes.length, "note")), list(notes)));
}

// Any value as people read it: plain ones in a list, objects of a kind as a table, long lists folded.
export function members(value) {
  if (value === null || typeof value !== "object") return h("span", { class: "break" }, value === null ? "–" : String(value));
  if (Array.isArray(value)) {
    if (value.length > 0 && value.every(item => item && typeof item === "object" && !Array.isArray(item))) {
      const names = [...new Set(value.flatMap(Object.keys))].slice(0, 12);
      return table(names.map(name => [name]), value.slice(0, 50).map(item => names.map(name => item[name] === undefined ? "" : plain(item[name]))));
    }
    return h("span", { class: "break" }, plain(value));
  }
  return h("dl", null, Object.entries(value).map(([name, member]) => [h("dt", null, name), h("dd", null, members(member))]));
}

function plain(value) {
  const text = typeof value === "string" ? value : JSON.stringify(value);
  return text.length > 400 ? `${text.slice(0, 400)}… (${count(text.length)} characters)` : text;
}
