// Courses over time as SVG: lines, areas that stand on each other, and what is expected, dashed. Times are ms, as a clock in UTC would show them.
import { h, number, svg } from "./parts.js";

const HOUR = 3600000;
const DAY = 24 * HOUR;
const STEPS = [60000, 120000, 300000, 600000, 900000, 1800000, HOUR, 2 * HOUR, 3 * HOUR, 6 * HOUR, 12 * HOUR, DAY, 2 * DAY, 7 * DAY, 14 * DAY, 30 * DAY, 90 * DAY, 365 * DAY];
const two = value => String(value).padStart(2, "0");

function timeText(ms, step) {
  const time = new Date(ms);
  return step < DAY ? `${two(time.getUTCHours())}:${two(time.getUTCMinutes())}` : `${time.getUTCDate()} ${time.toLocaleString("en", { month: "short", timeZone: "UTC" })}`;
}

export const momentText = ms => `${timeText(ms, DAY)} ${timeText(ms, 0)}`;

export function ticksOfTime(from, to, most) {
  const step = STEPS.find(one => (to - from) / one <= most) || STEPS.at(-1);
  // A label at the very edge would be cut.
  const edge = (to - from) * 0.04;
  const ticks = [];
  for (let at = Math.ceil((from + edge) / step) * step; at <= to - edge; at += step) ticks.push([at, timeText(at, step)]);
  if (ticks.length >= 2) return ticks;
  // The range contains too few round times to show a scale.
  return [0.15, 0.85].map(share => from + (to - from) * share)
    .map(at => [at, step === STEPS[0] ? `${timeText(at, step)}:${two(new Date(at).getUTCSeconds())}` : timeText(at, step)]);
}

// Names come from records, so they can be missing, empty or made of invisible characters.
export const labelOr = (name, fallback) => /[\p{L}\p{N}\p{P}\p{S}]/u.test(String(name ?? "").replace(/\p{Default_Ignorable_Code_Point}/gu, "")) ? String(name) : fallback;

function ticksOfValue(low, high) {
  const rough = (high - low) / 3;
  const unit = 10 ** Math.floor(Math.log10(rough));
  const step = [1, 2, 5, 10].map(one => one * unit).find(one => one >= rough * 0.9);
  const ticks = [];
  for (let at = Math.ceil(low / step) * step; at <= high + step / 1000; at += step) ticks.push(at);
  return ticks;
}

// A hole ends a line; a value that stands alone is a point.
function runs(points) {
  const found = [];
  let run = [];
  for (const point of points) {
    if (point[1] != null) run.push(point);
    else if (run.length > 0) { found.push(run); run = []; }
  }
  return run.length > 0 ? [...found, run] : found;
}

// A regular series that skips periods gets a missing value there, so that nothing is drawn across the gap.
function withGaps(points) {
  const distances = points.slice(1).map(([at], index) => at - points[index][0]);
  const period = distances.reduce((least, distance) => Math.min(least, distance), Infinity);
  const isRegular = period >= 60000 && distances.every(distance => distance % period === 0) && distances.filter(distance => distance === period).length * 2 > distances.length;
  return isRegular ? points.flatMap((point, index) => distances[index] > period ? [point, [point[0] + period, null]] : [point]) : points;
}

// A value that counts until the next one, as a price does.
const steps = run => run.flatMap((point, index) => index === 0 ? [point] : [[point[0], run[index - 1][1]], point]);

// series: { name, points: [[ms, value], ...], stacked, expected, stepped }; bands: { from, to, kind, name }, a strip below the courses.
// range: [from, to] fixes the time axis, which is then drawn even without values.
// high fixes the top of the value axis. isDaily marks each value, and omits the time of day. A series may name its CSS class in tone.
// marks: { at, label, text }, vertical lines for deployments.
export function timeChart({ name, unit = "", series, now = null, bands = [], marks = [], low = 0, high = null, isDaily = false, wide = false, range = null, format = number }) {
  const drawn = series.map((one, index) => ({ ...one, name: labelOr(one.name, `Series ${index + 1}`) })).filter(one => one.points.some(point => point[1] != null));
  if (drawn.length === 0 && !range) return h("p", { class: "dim" }, `${name}: no data`);
  const base = new Map();
  const lines = drawn.map((one, index) => {
    const points = one.stepped ? one.points : withGaps(one.points);
    if (!one.stacked) return { ...one, index, shown: points };
    const below = new Map(base);
    const shown = points.map(([at, value]) => [at, value == null ? null : (below.get(at) || 0) + value]);
    shown.forEach(([at, value]) => value != null && base.set(at, value));
    return { ...one, index, shown, below };
  });
  const times = lines.flatMap(line => line.shown.map(point => point[0]));
  const values = lines.flatMap(line => line.shown.map(point => point[1])).filter(value => value != null);
  if (values.length === 0) values.push(0);
  let [from, to] = range ?? [times.reduce((least, at) => Math.min(least, at)), times.reduce((most, at) => Math.max(most, at))];
  if (from === to) [from, to] = [from - HOUR, to + HOUR];
  const least = Math.min(low ?? Infinity, values.reduce((one, other) => Math.min(one, other)));
  const highest = values.reduce((one, other) => Math.max(one, other));
  // A single value in W among those in kW would leave nothing of the others to see.
  const usual = [...values].sort((one, other) => one - other)[Math.floor(values.length * 0.95)];
  const isCut = usual > 0 && highest > 20 * usual;
  const most = isCut ? 1.5 * usual : highest;
  const [floor, ceiling] = high != null ? [least, high] : least === most ? [least === low ? least : least - 1, most + 1] : [least, most + (most - least) * 0.06];
  const x = at => ((at - from) / (to - from) * 1000).toFixed(1);
  const y = value => ((ceiling - value) / (ceiling - floor) * 100).toFixed(2);
  const place = ([at, value]) => `${x(at)},${y(value)}`;
  const tone = line => `tone ${line.tone ?? `tone${line.index % 8}`}${line.expected ? " expected" : ""}`;
  const outline = (line, run) => {
    const columns = run.map(([at, value]) => [+x(at), y(value), y(line.below.get(at) || 0)]);
    // A single value has no width of its own.
    const wide = columns.length > 1 ? columns : [-2, 2].map(shift => [columns[0][0] + shift, ...columns[0].slice(1)]);
    return [...wide.map(([left, top]) => `${left},${top}`), ...wide.map(([left, , bottom]) => `${left},${bottom}`).reverse()].join(" ");
  };

  const plot = svg("svg", { class: isCut && "cut", viewBox: "0 0 1000 100", preserveAspectRatio: "none", "aria-hidden": "true" },
    ticksOfValue(floor, ceiling).map(value => svg("line", { class: "grid", x1: 0, x2: 1000, y1: y(value), y2: y(value) })),
    lines.map(line => line.stacked
      ? runs(line.shown).map(run => svg("polygon", { class: tone(line), points: outline(line, run) }))
      : runs(line.shown).map(run => run.length === 1
        ? svg("line", { class: tone(line), x1: Math.max(0, x(run[0][0]) - 2), x2: +x(run[0][0]) + 2, y1: y(run[0][1]), y2: y(run[0][1]) })
        : svg("polyline", { class: tone(line), points: (line.stepped ? steps(run) : run).map(place).join(" ") }))),
    isDaily && lines.filter(line => !line.expected).map(line => runs(line.shown).flat().map(([at, value]) =>
      svg("line", { class: `${tone(line)} dot`, x1: x(at), x2: x(at), y1: y(value), y2: y(value) }))),
    now > from && now < to && svg("line", { class: "now", x1: x(now), x2: x(now), y1: 0, y2: 100 }));
  const strip = bands.length > 0 && svg("svg", { class: "strip", viewBox: "0 0 1000 10", preserveAspectRatio: "none", "aria-hidden": "true" },
    bands.filter(band => band.to > from && band.from < to).map(band => {
      const [left, right] = [Math.max(0, x(band.from)), Math.min(1000, x(band.to))];
      return svg("rect", { class: `band ${band.kind}`, x: left, y: 0, width: Math.max(0, right - left), height: 10 }, svg("title", null, band.name));
    }));

  const placeText = isDaily ? at => timeText(at, DAY) : momentText;
  const cursor = h("span", { class: "cursor", hidden: true });
  const reading = h("span", { class: "reading", "aria-live": "polite" });
  const all = [...new Set(times)].sort((one, other) => one - other);
  let place_ = null;
  const read = index => {
    if (all.length === 0) return;
    place_ = Math.max(0, Math.min(all.length - 1, index));
    const at = all[place_];
    cursor.hidden = false;
    cursor.style.left = `${x(at) / 10}%`;
    const band = bands.find(one => one.from <= at && at < one.to);
    reading.textContent = [placeText(at), ...drawn.map(line => [line.name, line.points.find(point => point[0] === at)?.[1]])
      .filter(([, value]) => value != null).map(([label, value]) => `${label}: ${format(value)}`), band?.name].filter(Boolean).join(" · ");
  };
  const visibleMarks = marks.filter(mark => mark.at >= from && mark.at <= to);
  const markLines = visibleMarks.map((mark, index) => {
    // The marks are ordered newest first. Of those whose labels would overlap, the newest keeps its label.
    const hasRoom = index === 0 || visibleMarks[index - 1].at - mark.at > (to - from) / 8;
    const line = h("span", { class: "deployment", title: mark.text }, hasRoom && mark.label);
    line.style.right = `${100 - x(mark.at) / 10}%`;
    return line;
  });
  const area = h("div", {
    class: "plot", tabindex: 0, role: "img",
    "aria-label": `${name}${unit && `, ${unit}`}: ${drawn.map(line => { const last = line.points.findLast(point => point[1] != null); return `${line.name}: ${format(last[1])} at ${placeText(last[0])}`; }).join("; ") || "no data"}. Use the arrow keys to read values.`,
    onpointermove: event => {
      const box = area.getBoundingClientRect();
      const at = from + (event.clientX - box.left) / box.width * (to - from);
      read(all.reduce((best, time, index) => Math.abs(time - at) < Math.abs(all[best] - at) ? index : best, 0));
    },
    onpointerleave: () => { cursor.hidden = true; reading.textContent = ""; },
    onkeydown: event => {
      const way = { ArrowLeft: -1, ArrowRight: 1 }[event.key];
      if (!way) return;
      event.preventDefault();
      read((place_ ?? all.length - 1) + way);
    },
  }, plot, markLines, cursor);
  return h("figure", { class: wide ? "chart wide" : "chart", "data-drawn": JSON.stringify([name, series, now && Math.round(now / 60000), bands, range, visibleMarks]) },
    h("figcaption", null, h("b", null, name), unit && h("small", null, ` ${unit}`),
      drawn.length === 0 && h("small", null, " (no data)"),
      isCut && h("small", { class: "warn" }, ` Outliers up to ${format(highest)} exceed the scale.`),
      h("span", { class: "legend" }, drawn.length > 1 && lines.map(line => h("span", { class: `key ${tone(line)}` }, line.name)),
        [...new Map(bands.map(band => [band.kind, band])).values()].map(band => h("span", { class: `key band ${band.kind}` }, band.name)))),
    h("div", { class: "axes" },
      h("div", { class: "scale" }, ticksOfValue(floor, ceiling).map(value => {
        const label = h("span", null, value === 0 ? "0" : format(value));
        label.style.top = `${y(value)}%`;
        return label;
      })),
      area),
    strip && h("div", { class: "below" }, strip),
    h("div", { class: "below times" }, ticksOfTime(from, to, wide && innerWidth > 800 ? 12 : 5).map(([at, text]) => {
      const label = h("span", null, text);
      label.style.left = `${x(at) / 10}%`;
      return label;
    })),
    reading);
}

// A course without axes, to stand in a table's cell.
export function sparkline(values) {
  const known = values.filter(value => value != null);
  const [least, most] = [Math.min(...known), Math.max(...known)];
  const y = value => most === least ? 10 : 19 - (value - least) / (most - least) * 18;
  return svg("svg", { class: "spark", viewBox: `0 0 ${values.length - 1} 20`, preserveAspectRatio: "none", role: "img", "aria-label": `${values.length} values, ${number(least)} to ${number(most)}`,
    "data-drawn": JSON.stringify(values) }, runs(values.map((value, index) => [index, value])).map(run => svg("polyline", { points: run.map(([index, value]) => `${index},${y(value).toFixed(1)}`).join(" ") })));
}
