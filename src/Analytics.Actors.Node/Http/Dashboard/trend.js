// The fleet's uptime by day, and the stations with the lowest uptime.
import { card, h, link, plural, stationLink } from "./parts.js";
import { timeChart } from "./chart.js";
import { percentText, uptimeText } from "./guns.js";

export function uptimeCharts(fleet) {
  return h("div", { class: "trend" }, byDay(fleet), lowest(fleet));
}

function byDay({ days, target }) {
  const points = valueOf => days.map(day => [Date.parse(day.date), valueOf(day.uptime)]);
  const lowestDay = days.reduce((least, day) => Math.min(least, day.uptime ?? 1), target);
  return timeChart({
    name: "Uptime by day",
    format: value => percentText(value).replace(".00", ""),
    low: Math.max(0, lowestDay - 0.005),
    high: 1,
    isDaily: true,
    series: [
      { name: "Uptime", points: points(uptime => uptime) },
      { name: "Below the target", tone: "missed", points: points(uptime => uptime != null && uptime < target ? uptime : null) },
      { name: "Target", tone: "tone7", expected: true, points: points(() => target) },
    ],
  });
}

function lowest({ lowest_uptime: stations, target, guns_below_target: below }) {
  // The bars fill the card only if a station is below the target, so that small differences do not look alarming.
  const scale = 1 - Math.min(target, stations[0]?.uptime ?? 1);
  const row = station => {
    const kind = station.uptime < target && "bad";
    const bar = h("i", { class: kind, title: "Time down" });
    bar.style.width = `${(1 - station.uptime) / scale * 100}%`;
    return [stationLink(station.station), h("span", null, bar), h("b", { class: kind }, uptimeText(station))];
  };
  return card("Lowest uptime", null,
    h("div", { class: "ranking" }, stations.map(row)),
    h("p", { class: "pager" },
      h("span", { class: below > 0 && "bad" },
        `${plural(below, "connector")} below the target of ${Math.round(target * 100)} %`),
      link("stations?sort=uptime", "All stations by uptime")));
}
