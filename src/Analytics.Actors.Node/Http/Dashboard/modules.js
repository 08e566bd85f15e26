import { callTime, card, clock, count, get, h, link, moduleLink, number, plural, since, stationLink, steerButton, sum, table, took } from "./parts.js";
import { sparkline } from "./chart.js";
import { firstVersionAfter } from "./deployments.js";
import { modulesTable } from "./overview.js";
import { moduleScores } from "./scores.js";

const OUTCOMES = { result: "Results", nothing: "No result", error: "Errors", timeout: "Timeouts" };

export async function modules() {
  return { title: "Modules", content: [h("h1", null, "Modules"), card(null, null, modulesTable(await get("api/v1/modules")))] };
}

export async function module([name]) {
  const answers = (order, limit) => get(`api/v1/answers?module=${encodeURIComponent(name)}&order=${order}&limit=${limit}`);
  const [all, newest, slowest, failed, log] = await Promise.all([
    get("api/v1/modules"), answers("newest", 25), answers("slowest", 8), answers("failed", 20), get("api/v1/log?level=warning&limit=500")]);
  const said = `ModuleRaised: ${name}: `;
  const raised = log.filter(line => line.event === "ModuleRaised" && line.message.startsWith(said)).slice(-3).reverse();
  const shown = all.find(one => one.module === name);
  const now = Date.now();
  const { calls, call_seconds: seconds } = shown.current ?? shown;
  const ended = sum(Object.values(calls), value => value);
  const fact = (label, value) => value && [h("dt", null, label), h("dd", { class: "break" }, value)];
  return {
    title: name,
    content: [
      h("div", { class: "head" }, h("h1", { class: "break" }, name), !shown.enabled && h("span", { class: "pill" }, "disabled"),
        h("span", { class: "buttons" }, steerButton("Reload", "Reload", `Every node will reload the code of module ${name}. Queued calls use the new code.`,
          "api/v1/modules/reload", { module: name }, said => {
            const refused = said.nodes.filter(node => node.problem);
            return refused.length > 0 ? refused.map(node => `${node.node}: ${node.problem}`).join("; ") : `Reloaded on ${plural(said.nodes.length, "node")}.`;
          }))),
      shown.outages && h("section", { class: "card alarm" }, shown.outages.map(outage => h("pre", { class: "bad" }, outage.text)),
        shown.outages.some(outage => outage.state === "suspended") && steerButton("Skip", "Skip",
          `The waiting calls of module ${name} will run, and become dead letters if they fail. You can replay them after a fix.`,
          "api/v1/modules/skip", { module: name }, said => `Skipped on ${plural(said.nodes.filter(node => !node.problem).length, "node")}.`)),
      (shown.problems || []).length > 0 && h("section", { class: "card alarm" }, shown.problems.map(text => h("pre", { class: "bad" }, text))),
      h("div", { class: "tiles" }, Object.entries(calls).map(([outcome, value]) =>
        h("div", { class: "tile" }, h("span", { class: "quiet" }, OUTCOMES[outcome] ?? outcome), h("b", { class: value > 0 && ["error", "timeout"].includes(outcome) ? "bad" : "" }, count(value)))),
        h("div", { class: "tile" }, h("span", { class: "quiet" }, "Mean duration"), h("b", null, ended === 0 ? "–" : callTime(seconds / ended)))),
      failed.length > 0 && card("Failed calls", "stations whose latest call ended with an error", table([["Station"], ["Completed"], ["Attempts", "n"], ["Error"]],
        failed.map(one => [stationLink(one.station), [since(one.time, now), "word"], count(one.attempt), h("pre", null, one.reason)]))),
      raised.length > 0 && card("Tracebacks", "most recent first", raised.map(line =>
        h("details", { "data-key": line.number, open: line === raised[0] && !firstVersionAfter(line.time, name) }, h("summary", null, `${clock(line.time)} on ${line.node}`,
          firstVersionAfter(line.time, name) && `, before version ${firstVersionAfter(line.time, name)} was deployed`), h("pre", null, line.message.slice(said.length))))),
      moduleScores(shown),
      card("Results", "the latest result per station", resultsTable(newest, now)),
      card("Slowest calls", "among the latest call of each station", table([["Station"], ["Duration", "n"], ["Completed"]], slowest.map(one => [stationLink(one.station), took(one), [since(one.time, now), "word"]]), "No recent calls.")),
      card("Details", null, h("dl", null, fact("Input topics", shown.topics.join(", ")), fact("Depends on", shown.depends_on.length > 0 && shown.depends_on.map(other => [moduleLink(other), " "])),
        fact("Output topic", shown.output), fact("Code", shown.code), fact("Versions", Object.entries(shown.versions).map(([version, nodes]) => `${version} on ${nodes}`).join(", ")),
        fact("Runs in", shown.processes == null ? "the node's process" : `${shown.processes} worker ${shown.processes === 1 ? "process" : "processes"}`), fact("Worker memory", shown.memory_bytes > 0 && `${count(shown.memory_bytes / 2 ** 20)} MB`), fact("Pool", shown.pool))),
    ],
  };
}

const isCourse = value => Array.isArray(value) && value.length > 1 && value.every(one => one === null || typeof one === "number") && value.some(one => one !== null);

// Numbers first, then courses; what is longer stands whole on the station's page.
function resultsTable(answers, now) {
  const given = answers.filter(one => one.result);
  const all = [...new Set(given.flatMap(one => Object.keys(one.result)))].filter(name => name !== "station_id").map(name => [name, given.find(one => one.result[name] != null)?.result[name]]);
  const names = [[([, value]) => typeof value === "number", 5], [([, value]) => isCourse(value), 3], [([, value]) => ["string", "boolean"].includes(typeof value), 2],
    [([, value]) => value && typeof value === "object" && !isCourse(value), 2]].flatMap(([fits, most]) => all.filter(fits).slice(0, most)).map(([name]) => name);
  const cell = value => value == null ? "" : typeof value === "number" ? number(value) : isCourse(value) ? sparkline(value) : Array.isArray(value) ? [`${value.length} values`, "dim"]
    : typeof value === "object" ? ["{…}", "dim"] : [String(value).slice(0, 60), "break"];
  return table([["Station"], ["Completed"], ...names.map(name => [name])], given.map(one => [stationLink(one.station), [since(one.time, now), "word"], ...names.map(name => cell(one.result[name]))]),
    "No recent results.");
}
