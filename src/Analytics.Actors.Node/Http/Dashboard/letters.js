import { card, count, get, h, link, moment, plural, stationLink, steerButton, table } from "./parts.js";

const PAGE = 50;

export async function letters([id], query) {
  if (id) return letter(id);
  const filter = Object.fromEntries([...query].filter(([name, value]) => value && ["state", "topic", "reason", "module", "station", "after"].includes(name)));
  const list = await get(`api/v1/dead-letters?${new URLSearchParams({ state: "open", ...filter, limit: PAGE })}`);
  const { after, ...same } = filter;
  const groups = after ? [] : await get(`api/v1/dead-letters/groups?${new URLSearchParams({ ...same, limit: 20 })}`);
  const narrow = (name, value) => link(`dead-letters?${new URLSearchParams({ ...same, [name]: value })}`, value, "break");
  const said = outcome => `${plural(outcome.done.length, "dead letter")} ${outcome.state}.${outcome.more ? " More dead letters match; repeat the command to process them." : ""}${outcome.refused.length > 0
    ? ` Rejected: ${outcome.refused.slice(0, 5).map(one => `${one.letter}: ${one.why}`).join("; ")}` : ""}${warnings(outcome)}`;
  const which = Object.keys(same).length > 0 ? `dead letters with ${Object.entries(same).map(([name, value]) => `${name} "${value}"`).join(", ")}` : "open dead letters";
  const body = Object.keys(same).length > 0 ? same : { all: true };
  return {
    title: "Dead letters",
    content: [
      h("div", { class: "head" }, h("h1", null, "Dead letters"), h("span", { class: "quiet" }, "unusable records and failed module calls, with the reason and the original data"),
        list.length + groups.length > 0 && h("span", { class: "buttons" },
          steerButton("Replay all", "Replay", `All ${which} will be processed again. Fix the cause first.`, "api/v1/dead-letters/replay", body, said),
          steerButton("Discard all", "Discard", `All ${which} will be closed without being processed.`, "api/v1/dead-letters/discard", body, said))),
      Object.keys(same).length > 0 && h("p", null, `Showing only ${which}. `, link("dead-letters", "Show all open dead letters")),
      groups.length > 0 && card("Failed calls", "by module and error", table([["Module"], ["Calls"], ["Stations"], ["First record"], ["Last record"], ["Example"], ["Error"]],
        groups.map(one => [one.reason === "handler-failed" ? one.module : narrow("module", one.module), count(one.calls), count(one.stations), [moment(one.from), "word"],
          [moment(one.to), "word"], [link(`dead-letters/${one.example}`, one.example), "word"], [one.detail, "break"]]))),
      reasons(list, narrow),
      card(null, null, table([["Id"], ["Created"], ["Topic"], ["Station"], ["Reason"], ["Detail"]], list.map(one => [[link(`dead-letters/${one.id}`, one.id), "word"],
        [moment(one.timestamp), "word"], narrow("topic", one.topic), one.station ? narrow("station", one.station) : "", narrow("reason", one.reason), [one.detail, "break"]]), "No dead letters."),
      list.length === PAGE && link(`dead-letters?${new URLSearchParams({ ...same, after: list.at(-1).id })}`, "Next page")),
    ],
  };
}

const warnings = outcome => (outcome.warnings ?? []).map(text => ` ${text}`).join("");

// Which reasons there are on this page, each a way to them alone.
function reasons(list, narrow) {
  const counts = new Map();
  for (const one of list) counts.set(one.reason, (counts.get(one.reason) || 0) + 1);
  return counts.size > 1 && h("p", { class: "buttons" }, [...counts].sort((one, other) => other[1] - one[1]).map(([reason, times]) => h("span", null, narrow("reason", reason), ` ${count(times)}`)));
}

async function letter(id) {
  const shown = await get(`api/v1/dead-letters/${encodeURIComponent(id)}`);
  const bytes = Uint8Array.from(atob(shown.bytes || ""), one => one.charCodeAt(0));
  const one = { ids: [shown.id] };
  const said = outcome => outcome.refused.length > 0 ? outcome.refused[0].why : `The dead letter was ${outcome.state}.${warnings(outcome)}`;
  return {
    title: `Dead letter ${shown.id}`,
    content: [
      h("div", { class: "head" }, h("h1", null, `Dead letter ${shown.id}`), h("span", { class: `pill ${shown.state === "open" ? "warn" : ""}` }, shown.state),
        shown.state === "open" && h("span", { class: "buttons" },
          !shown.not_replayable && steerButton("Replay", "Replay", `The ${shown.module ? "call" : "record"} will be processed again. Fix the cause first.`, "api/v1/dead-letters/replay", one, said),
          steerButton("Discard", "Discard", "The dead letter will be closed without being processed.", "api/v1/dead-letters/discard", one, said))),
      card(null, null, h("p", { class: "strong break" }, `${shown.reason}: ${shown.detail}`), shown.not_replayable && h("p", { class: "warn" }, `This dead letter cannot be replayed: ${shown.not_replayable}`),
        h("dl", null, [["Station", shown.station && stationLink(shown.station)], ["Source", `${shown.topic}, partition ${shown.partition}, offset ${shown.offset}, item ${shown.index}`],
          ["Created", moment(shown.timestamp)], ["Record timestamp", moment(shown.record_timestamp)], ["Replay of", shown.replay_of && link(`dead-letters/${shown.replay_of}`, shown.replay_of)],
          ["Module", shown.module], ["Version", shown.version], ["Batch", shown.batch_id], ["Dropped calls", shown.reason === "calls-dropped" && count(shown.calls)],
          ["Caused by", shown.causes?.length > 0 && link(`dead-letters/${shown.causes[0]}`, shown.causes[0])],
          ["Changed by", shown.changed_by]].filter(([, value]) => value).map(([name, value]) => [h("dt", null, name), h("dd", { class: "break" }, value)]))),
      [["Input", shown.input], ["Private state", shown.private_state]].filter(([, json]) => json)
        .map(([title, json]) => card(title, null, value(new TextEncoder().encode(JSON.stringify(json)), ""))),
      !shown.module && card("Original value", `${count(shown.length)} bytes${shown.kept < shown.length ? `, truncated to the first ${count(shown.kept)}` : ""}`, value(bytes, shown.detail)),
    ],
  };
}

// The record as it is read, with the member or value that the reason names marked.
function value(bytes, detail) {
  let text;
  try {
    text = new TextDecoder("utf-8", { fatal: true }).decode(bytes);
  } catch {
    return h("pre", null, [...bytes.slice(0, 512)].map(one => one.toString(16).padStart(2, "0")).join(" "));
  }
  try {
    text = JSON.stringify(JSON.parse(text), null, 2);
  } catch { /* Then as it came. */ }
  if (text.length > 200000) text = `${text.slice(0, 200000)}…`;
  const words = [...detail.matchAll(/"([^"]+)"|\b([A-Za-z_][\w.]{2,})\b/g)].map(found => found[1] ?? found[2].split(".").at(-1));
  const word = words.find(one => text.includes(`"${one}"`)) ?? words.find(one => one.length > 3 && text.includes(one));
  if (!word) return h("pre", null, text);
  const quoted = text.includes(`"${word}"`) ? `"${word}"` : word;
  const parts = text.split(quoted);
  return h("pre", null, parts.map((part, index) => index === 0 ? part : [h("mark", null, quoted), part]));
}
