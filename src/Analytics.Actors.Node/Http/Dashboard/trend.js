// The fleet's uptime by day, and the stations with the lowest uptime.
import { card, h, link, plural, stationLink } from "./parts.js";
import { timeChart } from "./chart.js";
import { isAdjusted, isBelowTarget, percentText, uptimeText } from "./guns.js";

export function uptimeCharts(fleet, query) {
  return h("div", { class: "trend" }, byDay(fleet), lowest(fleet, query));
}

function byDay(fleet) {
  const { days, target } = fleet;
  const points = valueOf => days.map(day => [Date.parse(day.date), valueOf(day)]);
  const lowestDay = days.reduce((least, day) => Math.min(least, day.adjusted_uptime ?? 1), target);
  return timeChart({
    name: days.some(isAdjusted) ? "Adjusted uptime by day" : "Uptime by day",
    format: value => percentText(value).replace(".00", ""),
    low: Math.max(0, lowestDay - 0.005),
    high: 1,
    isDaily: true,
    series: [
      { name: "Uptime", points: points(day => day.adjusted_uptime) },
      { name: "Below the target", tone: "missed", points: points(day => isBelowTarget(day, fleet) ? day.adjusted_uptime : null) },
      { name: "Target", tone: "tone7", expected: true, points: points(() => target) },
    ],
  });
}

function lowest(fleet, query) {
  const { lowest_uptime: stations, target, guns_below_target: below } = fleet;
  const period = query.get("period") ? `&period=${encodeURIComponent(query.get("period"))}` : "";
  // The bars fill the card only if a station is below the target, so that small differences do not look alarming.
  const scale = 1 - Math.min(target, ...stations.map(station => station.adjusted_uptime ?? 1));
  const row = station => {
    const kind = isBelowTarget(station, fleet) && "bad";
    const bar = h("i", { class: kind, title: "Time down" });
    bar.style.width = `${(1 - (station.adjusted_uptime ?? 1)) / scale * 100}%`;
    return [stationLink(station.station), h("span", null, bar), h("b", { class: kind }, uptimeText(station))];
  };
  return card("Lowest uptime", null,
    h("div", { class: "ranking" }, stations.map(row)),
    h("p", { class: "pager" },
      h("span", { class: below > 0 && "bad" },
        `${plural(below, "connector")} below the target of ${Math.round(target * 100)} %`),
      link(`stations?sort=uptime${period}`, "All stations by uptime")));
}
