// The state timeline of each connector of a station, with its outages and its failed attempts.
import { card, h, link, svg, table } from "./parts.js";
import { ticksOfTime } from "./chart.js";
import { DOWN_STATES, duration, failedText, gunName, STATES, stateMark, stateName, uptimeText } from "./guns.js";

const MINUTE = 60000;
const DAY = 1440 * MINUTE;
const RANGES = { "24h": ["24 hours", DAY], "7d": ["7 days", 7 * DAY], "30d": ["30 days", 30 * DAY] };
const WIDTH = 1000;
// A short outage would be invisible at its real width.
const OUTAGE_MIN_WIDTH = 3;
const ROWS_MAX = 10;
const LIMIT_SOURCES = {
  default: "default, because no heartbeat has shown the interval", setting: "the setting offlineAfter",
  announced: "announced heartbeat interval", observed: "observed heartbeat interval",
};

const isDown = interval => DOWN_STATES.includes(interval.state);

export function stationGuns(reliability, query, zone) {
  if (!reliability) return null;
  const range = Object.hasOwn(RANGES, query.get("range")) ? query.get("range") : "7d";
  const clock = zone.minute;
  // The axis moves once per minute, so that a refresh leaves an open tooltip alone.
  const to = Math.ceil(reliability.time / MINUTE) * MINUTE;
  const from = Math.max(to - RANGES[range][1], reliability.period_start);
  const choices = Object.entries(RANGES).map(([name, [text]]) =>
    name === range ? h("b", null, text) : link(`station/${encodeURIComponent(reliability.station)}?range=${name}`, text));
  const timed = reliability.guns.filter(gun => gun.state);
  return [
    card("Connectors", `uptime and attempts of the last ${reliability.period_days} days`,
      gunTable(reliability),
      timed.length > 0 && h("div", { class: "timeline" },
        h("div", { class: "pager" }, h("span", { class: "quiet" }, "States of the last"), choices, legend(timed, from)),
        timed.map(gun => [h("span", { class: "break" }, gunName(gun.gun)), bar(gun, from, to, clock)]),
        axis(from, to, clock))),
    h("div", { class: "charts" }, timed.length > 0 && outages(timed, reliability.time, clock),
      reliability.attempts != null && failures(reliability, clock)),
    reliability.chargers.length > 0 && limits(reliability.chargers, clock),
  ];
}

function gunTable({ guns, time }) {
  const rows = guns.map(gun => [
    [gun.gun, "break"], gun.state ? stateMark(gun.state) : h("span", { class: "dim" }, "no timeline"), gun.state ? duration(time - gun.since) : "",
    [gun.error_codes.join(", "), "break"], uptimeText(gun), failedText(gun),
  ]);
  return table([["Connector"], ["State"], ["For", "word"], ["Error codes"], ["Uptime", "n"], ["Failed attempts", "n"]], rows);
}

function legend(guns, from) {
  const shown = new Set(guns.flatMap(gun => gun.timeline).filter(interval => interval.end > from).map(interval => interval.state));
  return h("span", { class: "legend" }, ["up", ...STATES].filter(state => shown.has(state)).map(state => stateMark(state)));
}

function bar(gun, from, to, clock) {
  const x = ms => (Math.max(ms, from) - from) / (to - from) * WIDTH;
  const intervals = gun.timeline.filter(interval => interval.end > from);
  const mark = interval => {
    const isCurrent = interval === intervals.at(-1);
    const width = Math.max(x(isCurrent ? to : interval.end) - x(interval.start), isDown(interval) ? OUTAGE_MIN_WIDTH : 0);
    const end = isCurrent ? "now" : clock(interval.end);
    const text = [`${stateName(interval.state)} from ${clock(interval.start)} to ${end}`, ...interval.error_codes].join(", ");
    const place = { x: Math.min(x(interval.start), WIDTH - width), y: 0, width, height: 10 };
    return svg("rect", { class: `state ${interval.state}`, ...place }, svg("title", null, text));
  };
  const down = intervals.filter(isDown);
  const options = {
    viewBox: `0 0 ${WIDTH} 10`, preserveAspectRatio: "none", role: "img",
    "aria-label": `${gunName(gun.gun)}: ${gun.state} now. Down intervals in this range: ${down.length}.`,
    "data-drawn": JSON.stringify([gun.gun, from, to, intervals.map(interval => [interval.start, interval.state, interval.error_codes])]),
  };
  return svg("svg", options, intervals.filter(interval => !isDown(interval)).map(mark), down.map(mark));
}

function axis(from, to, clock) {
  const offset = Date.parse(`${clock(to).replace(" ", "T")}Z`) - to;
  const labels = ticksOfTime(from + offset, to + offset, innerWidth > 800 ? 12 : 5).map(([at, text]) => {
    const label = h("span", null, text);
    label.style.left = `${(at - offset - from) / (to - from) * 100}%`;
    return label;
  });
  return h("div", { class: "times" }, labels);
}

const latest = total => total > ROWS_MAX && `the latest ${ROWS_MAX} of ${total}`;

function outages(guns, now, clock) {
  const all = guns.flatMap(gun => gun.outages.map(outage => ({ ...outage, gun: gun.gun })));
  const rows = all.sort((one, other) => (other.end ?? now) - (one.end ?? now)).slice(0, ROWS_MAX).map(outage => [
    [clock(outage.start), "word"], outage.gun, h("span", { class: "states" }, outage.causes.map(cause => stateMark(cause))),
    `${duration(outage.down_ms)}${outage.end == null ? " so far" : ""}`, outage.error_codes.join(", "),
  ]);
  return card("Outages", latest(all.length),
    table([["Start"], ["Connector"], ["Causes"], ["Duration", "word"], ["Error codes", "wrap"]], rows, "No outages."));
}

// Chargers with equal limits and warnings share a row.
function limits(chargers, clock) {
  const groups = new Map();
  for (const { charger, offline_after_ms: ms, offline_after_source: source, warnings } of chargers) {
    const limit = ms < 10 * MINUTE ? `${Math.round(ms / 1000)} s` : duration(ms);
    const cells = [
      ms == null ? "–" : limit, LIMIT_SOURCES[source] ?? "not known until the next message",
      warnings.map(warning => `${warning.kind} (last ${clock(warning.time)})`).join(", "),
    ];
    const key = cells.join("\n");
    if (!groups.has(key)) groups.set(key, { cells, ids: [] });
    groups.get(key).ids.push(charger);
  }
  const rows = [...groups.values()].map(({ cells: [limit, source, warnings], ids }) =>
    [[groups.size === 1 && ids.length > 1 ? `all ${ids.length}` : ids.join(", "), "break"], limit, [source, "wrap"], [warnings, "wrap"]]);
  return card("Offline limits", "a charger is offline if it is silent for longer",
    table([["Chargers"], ["Offline after", "word"], ["Source"], ["Uptime warnings"]], rows));
}

function failures({ recent_failures: recent, failed_attempts: total }, clock) {
  const rows = recent.slice(0, ROWS_MAX).map(attempt => [[clock(attempt.start), "word"], attempt.gun, [attempt.reason, "word"], attempt.error_codes.join(", ")]);
  return card("Failed attempts", rows.length > 0 && total > rows.length && `the latest ${rows.length} of ${total}`,
    table([["Start"], ["Connector"], ["Reason"], ["Error codes", "wrap"]], rows, total > 0 ? "None among the latest attempts." : "No failed attempts."));
}
