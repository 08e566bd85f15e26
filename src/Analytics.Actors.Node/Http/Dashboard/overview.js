import { alarm, callTime, card, clock, count, get, h, link, moduleLink, number, plural, sentence, since, span, stationLink, sum, table } from "./parts.js";
import { timeChart } from "./chart.js";
import { deploymentMarks } from "./deployments.js";
import { browserZone } from "./zones.js";

const STEP = 15;
const SHORTEST_RANGE_MS = 300000;

export async function overview() {
  const [health, status, modules, sources, counters, history, problems, shards, nodes, batches] = await Promise.all([
    get("health"), get("api/v1/status"), get("api/v1/modules"), get("api/v1/sources"), get("api/v1/counters"), get("api/v1/history"),
    get("api/v1/problems?limit=200"), get("api/v1/shards"), get("api/v1/nodes"), get("api/v1/batches?limit=8"),
  ]);
  const now = Date.parse(health.timestamp);
  return {
    title: "Overview",
    content: [
      wrong(health),
      h("div", { class: "tiles" }, tiles(health, status, sources, history)),
      history.length === 0 && h("p", { class: "card dim" }, "No records were received in the last hour."),
      h("div", { class: "charts four" }, lastHour(history, now)),
      card("Modules", "since the running nodes started; calls of the current versions", modulesTable(modules)),
      card("Sources", "records read by the running nodes, and consumer lag", sourcesTable(sources, counters.records_fetched, now)),
      card("Recent problems", null, table([["Time"], ["Kind"], ["Station"], ["Count", "n"], ["Message"]], alike(problems.problems).map(problem => [
        [clock(Date.parse(problem.time)), "word"], [problem.kind, "word"], problem.station ? stationLink(problem.station) : "", problem.times > 1 ? `× ${count(problem.times)}` : "", [browserZone.inMessage(problem.text), "break"]]), "The running nodes have had no problems.")),
      card("Nodes", "the oldest node allocates the shards", nodesTable(nodes)),
      h("details", { class: "card" }, h("summary", null, h("h2", null, "Shards and batches")),
        h("div", { class: "shards" }, shards.map(shard)),
        table([["Batch"], ["Module"], ["Outcomes", "n"], ["Deadline in", "n"], ["Waiting for"]], batches.map(batch => [
          [batch.batch_id, "break"], moduleLink(batch.module), batch.ended == null && batch.open ? `${batch.answered} of ${batch.expected}` : count(batch.answered),
          batch.ended != null ? "closed" : batch.deadline == null ? "–" : span(Math.max(0, batch.deadline - now) / 1000), batch.reason ?? ""]), "No open batches.")),
    ],
  };
}

// In the node's own words, the cause first, each with where to look.
function wrong({ problems, notes }) {
  const line = kind => text => h("li", { class: `${kind} break` }, sentence(browserZone.inMessage(text)));
  const shown = notes.slice(0, 5);
  return h("section", { class: `card ${problems.length > 0 ? "alarm" : ""}` },
    h("h1", null, problems.length > 0 ? "Problems detected" : notes.length > 0 ? "OK, with warnings" : "OK"),
    problems.length + notes.length > 0 && h("ul", { class: "findings" }, problems.map(line("bad")), shown.map(line(""))),
    notes.length > shown.length && h("details", null, h("summary", null, `${notes.length - shown.length} more`), h("ul", null, notes.slice(shown.length).map(line("")))));
}

// The same again and again is one line, with the newest of them.
function alike(problems) {
  const found = new Map();
  for (const problem of problems) {
    const key = `${problem.kind} ${problem.text.replace(/\d+/g, "#")}`;
    const known = found.get(key);
    if (known) known.times++;
    else found.set(key, { ...problem, times: 1 });
  }
  return [...found.values()].slice(0, 12);
}

function tiles(health, status, sources, history) {
  const lag = sum(sources, source => source.lag);
  const owed = status.map(line => line.owed).filter(Boolean);
  const oldest = Math.max(0, ...owed.map(calls => calls.oldest_seconds ?? 0));
  const tile = (name, value, kind, address) => h("div", { class: "tile" }, h("span", { class: "quiet" }, address ? link(address, name) : name), h("b", { class: kind }, value));
  return [
    tile("Stations", count(health.station_count), "", "stations"),
    tile("Lag (records)", count(lag), lag > 1000 ? "warn" : ""),
    tile("Pending calls", count(sum(owed, calls => calls.calls)), oldest >= 10 ? "warn" : ""),
    oldest >= 10 && tile("Oldest pending call", span(oldest), "warn"),
    tile("Uploads (last hour)", count(sum(history, step => step.uploads || 0))),
    tile("Stuck calls", count(health.stuck_calls.length), health.stuck_calls.length > 0 ? "bad" : ""),
  ];
}

// What happened in no step is zero, not a hole: the node was there.
function lastHour(steps, now) {
  const zone = -new Date(now).getTimezoneOffset() * 60000;
  const end = Math.floor(now / (STEP * 1000)) * STEP * 1000;
  const begin = steps[0]?.time ?? end;
  const range = [Math.min(begin, end - SHORTEST_RANGE_MS) + zone, end + zone];
  const byTime = new Map(steps.map(step => [step.time, step]));
  // The newest step has not ended.
  const times = [];
  for (let at = begin; at + STEP * 1000 <= now; at += STEP * 1000) times.push(at);
  const course = (name, of) => ({ name, points: times.map(at => [at + zone, of(byTime.get(at) || {})]) });
  const marks = deploymentMarks(zone).map(mark => ({ ...mark, at: Math.min(mark.at, range[1]) }));
  const rate = member => step => (step[member] || 0) / STEP;
  return [
    timeChart({ name: "Records", unit: "per second", range, marks, series: [course("Records", rate("records"))] }),
    timeChart({ name: "Results", unit: "per second", range, marks, series: [course("Results", rate("results"))] }),
    timeChart({ name: "Call latency", unit: "from input to outcome", range, marks, format: ms => span(ms / 1000), series: [
      course("Mean", step => step.answers ? step.waited_ms / step.answers : null), course("Maximum", step => step.answers ? step.longest_ms : null)] }),
    timeChart({ name: "Errors", unit: "per 15 s", range, marks, series: [course("Failed calls", step => step.errors || 0), course("Dead letters", step => step.dead_letters || 0)] }),
  ];
}

export function modulesTable(modules) {
  return table([["Module"], ["Results", "n"], ["No result", "n"], ["Errors", "n"], ["Timeouts", "n"], ["Mean duration", "n"], ["Queued calls", "n"], ["Open batches", "n"], ["Uploads", "n"]],
    modules.filter(module => module.enabled || sum(Object.values(module.calls), value => value) > 0).map(module => {
      const { calls, call_seconds: seconds } = module.current ?? module;
      const ended = sum(Object.values(calls), value => value);
      return [[h("span", null, moduleLink(module.module), !module.installed && h("span", { class: "bad" }, " not installed"),
        (module.outages || []).map(outage => h("span", { class: "bad" }, ` ${outage.module === module.module ? "" : "handler "}${outage.state}`))), ""], count(calls.result), [count(calls.nothing), "dim"],
        alarm(calls.error), alarm(calls.timeout), ended === 0 ? "–" : callTime(seconds / ended), count(module.calls_waiting), count(module.batches_open), count(module.uploads)];
    }), "No modules are enabled.");
}

function sourcesTable(sources, fetched, now) {
  const topics = new Map(Object.keys(fetched).map(name => [name, []]));
  for (const source of sources) topics.set(source.topic, [...topics.get(source.topic) || [], source]);
  const line = ([name, parts]) => {
    const note = parts.find(part => part.stopped) || parts.find(part => part.gap);
    const newest = Math.max(0, ...parts.map(part => part.last_record || 0));
    const lag = sum(parts, part => part.lag);
    return [[name, "break"], count(fetched[name] || 0), number(sum(parts, part => part.records_per_second)), [count(lag), lag > 1000 ? "warn" : ""], [since(newest || null, now), "word"],
      note ? [note.stopped ? `Partition ${note.partition} is stopped: ${note.stopped}` : `Partition ${note.partition} skipped offsets ${note.gap.from ?? "?"} to ${note.gap.to ?? "?"}: ${note.gap.reason}`, note.stopped ? "bad" : "warn"] : ""];
  };
  const all = [...topics].sort((one, other) => one[0] < other[0] ? -1 : 1);
  const isQuiet = ([name, parts]) => !fetched[name] && !parts.some(part => part.stopped || part.gap || part.lag > 0);
  const quiet = all.filter(isQuiet);
  const columns = [["Topic"], ["Records", "n"], ["Records/s", "n"], ["Lag", "n"], ["Latest record"], [""]];
  return [table(columns, all.filter(topic => !isQuiet(topic)).map(line), "No records have been read yet."),
    quiet.length > 0 && h("details", null, h("summary", null, `${plural(quiet.length, "topic")} without records`), h("p", { class: "break quiet" }, quiet.map(([name]) => name).join(", ")))];
}

const nodesTable = nodes => table([["Node"], ["State"], ["Membership"], ["Shards", "n"], ["Events/s", "n"], ["CPU", "n"], ["Memory", "n"], ["Last heartbeat"]], nodes.map(node => [
  [node.node, "break"], [node.state, ["vanished", "down"].includes(node.state) ? "bad" : ""],
  [[node.member ?? "–", node.oldest && "oldest", node.reachable === false && "unreachable"].filter(Boolean).join(", "), node.reachable === false ? "bad" : ""],
  count(node.shards), ...["vanished", "left", "down"].includes(node.state) ? ["–", "–", "–"] : [number(node.records_per_second), `${Math.round(node.cpu * 100)} %`, `${count(node.memory_bytes / 1e6)} MB`],
  [`${span(node.age_seconds)} ago`, "word"]]), "No nodes are registered.");

const shard = one => h("div", {
  class: `shard ${one.phase}`,
  title: `Shard ${one.shard} on ${one.node ?? "no node"}: ${one.phase}, epoch ${one.epoch ?? "–"}, ${plural(one.running_calls ?? 0, "running call")}, ${plural(one.outbox ?? 0, "record")} in the outbox${one.full ? ", paused by backpressure" : ""}`,
}, h("b", null, one.shard), h("small", null, one.stations == null ? one.phase : plural(one.stations, "station")));
