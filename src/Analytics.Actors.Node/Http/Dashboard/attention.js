// The stations that need attention: outages first, then failed module calls, data warnings and open dead letters.
import { card, h, link, plural, stationLink, table } from "./parts.js";
import { duration, gunName, stateMark } from "./guns.js";
import { meaningOf } from "./warnings.js";

const OTHERS_MAX = 12;

// `fleet` is the fleet's summary, or null if the pipeline has no states of connectors.
export function attention({ fleet, troubles, letters, prefix }, zone) {
  const isListed = station => station && station.startsWith(prefix);
  const down = fleet?.open_outages ?? 0;
  const outages = (fleet?.longest_outages ?? []).filter(gun => isListed(gun.station)).map(gun => [
    stationLink(gun.station),
    [stateMark(gun.state, `${gunName(gun.gun)} has been down for ${duration(fleet.time - gun.down_since)}`), "strong wrap"],
    [[gun.state, ...gun.error_codes].join(", "), "break"],
  ]);
  const others = [...Map.groupBy(problems(troubles, letters).filter(problem => isListed(problem.station)), problem => problem.station)]
    .map(([station, [first, ...more]]) => [
      stationLink(station),
      [h("span", null, first.meaning, more.length > 0 && h("small", null, ` ${plural(more.length, "more issue")}`)), "break"],
      [zone.inMessage(first.detail), "break quiet"],
    ]);
  const isCut = down > outages.length;
  return card("Stations that need attention", down > 0 && `${plural(down, "connector")} ${down === 1 ? "is" : "are"} down`,
    h("div", { class: "attention" },
      table([["Station"], ["Problem"], ["Details"]], [...outages, ...others.slice(0, OTHERS_MAX)],
        isCut ? "The longest outages are at other stations." : "No stations need attention.")),
    h("p", { class: "pager", hidden: !isCut && others.length <= OTHERS_MAX },
      isCut && link(`stations?${new URLSearchParams({ state: "down", ...prefix && { prefix } })}`, "All stations with a connector that is down"),
      others.length > OTHERS_MAX && h("span", { class: "quiet" }, `${plural(others.length - OTHERS_MAX, "more station")} with issues`)));
}

function problems(troubles, letters) {
  const failedCalls = troubles.filter(trouble => trouble.kind === "call-error");
  const warnings = troubles.filter(trouble => trouble.kind !== "call-error" && trouble.kind !== "dead-letter");
  return [
    ...failedCalls.map(({ station, of, text }) => ({ station, meaning: `Module ${of} failed.`, detail: text })),
    ...warnings.map(({ station, kind, of, text }) => ({ station, meaning: meaningOf(kind), detail: `${kind} in ${of}: ${text}` })),
    ...letters.map(({ station, topic, reason, detail }) =>
      ({ station, meaning: "A record could not be processed, and is kept as a dead letter.", detail: `${reason} in ${topic}: ${detail}` })),
  ];
}
