// Finds what can be drawn in a module's input or result: lists of numbers that run beside a list of times, whatever their names are.
import { labelOr } from "./chart.js";

const HOUR = 3600000;
const TIME = /^\d{4}-\d\d-\d\d[ T]\d\d:\d\d/;

// As the clock of the station showed it; the page reckons with it as if it were UTC.
export const timeOf = text => typeof text === "string" && TIME.test(text) ? Date.parse(`${text.slice(0, 10)}T${text.slice(11, 19).padEnd(8, ":00")}Z`) : null;

const isNumber = value => value === null || typeof value === "number";
const areNumbers = list => Array.isArray(list) && list.length > 1 && list.every(isNumber) && list.some(value => value !== null);
const areRows = list => Array.isArray(list) && list.length > 1 && list.every(row => Array.isArray(row) && row.every(isNumber)) && list.some(row => row.length > 0);

const UNITS = [[/kwh$/i, "kWh"], [/percent$|soc$/i, "%"], [/irradiance/i, "W/m²"], [/price|fee$/i, "per kWh"], [/kw$|power|load/i, "kW"], [/temp/i, "°C"]];
const unitOf = name => UNITS.find(([pattern]) => pattern.test(name))?.[1] ?? "";

// [{ name, unit, points, stacked }]
export function coursesOf(members) {
  const all = Object.entries(members || {});
  const axes = all.filter(([, value]) => Array.isArray(value) && value.length > 1 && value.every(text => timeOf(text) != null)).map(([, value]) => value.map(timeOf));
  const found = [];
  for (const [name, value] of all) {
    const rows = areRows(value);
    if (!rows && !areNumbers(value)) continue;
    const times = axes.find(axis => axis.length === value.length) || hoursUpTo(all, name, value.length);
    if (!times) continue;
    const unit = typeof members.unit === "string" ? members.unit : unitOf(name);
    if (!rows) found.push({ name, unit, stepped: /price|fee/i.test(name), points: times.map((at, index) => [at, value[index]]) });
    else {
      const width = Math.max(...value.map(row => row.length));
      const [keysName, keys] = all.find(([, list]) => Array.isArray(list) && list.length === width && list.every(key => typeof key === "string" && timeOf(key) == null)) ?? [];
      const isByGun = /gun/i.test(keysName ?? name);
      const label = key => {
        const id = keys ? labelOr(keys[key], "") : `${key + 1}`;
        return isByGun ? id ? `Connector ${id}` : "Connector without id" : keys && id || `Series ${key + 1}`;
      };
      for (let key = 0; key < width; key++)
        found.push({ name: label(key), group: name, unit, stacked: true, points: times.map((at, index) => [at, value[index][key] ?? null]) });
    }
  }
  return found.filter(course => course.stacked || !isSum(course, found));
}

// A station's own course is the top of those of its guns, which stand on each other.
function isSum(course, all) {
  const parts = all.filter(one => one.stacked && one.group === all.find(other => other.stacked)?.group && one.points.length === course.points.length);
  return parts.length > 0 && course.points.every(([, value], index) => {
    const total = parts.reduce((sum, part) => sum + (part.points[index][1] || 0), 0);
    return Math.abs((value || 0) - total) <= 0.5 + total * 0.02;
  });
}

// Hourly values whose last one's time is a member of its own: pvPreDcPower and pvTime.
function hoursUpTo(members, name, length) {
  const times = members.filter(([, value]) => timeOf(value) != null);
  const near = times.find(([other]) => other.slice(0, 2) === name.slice(0, 2)) || (times.length === 1 ? times[0] : null);
  if (!near || length < 12) return null;
  const last = timeOf(near[1]);
  return Array.from({ length }, (_, index) => last - (length - 1 - index) * HOUR);
}

// Courses that can share an axis: the same unit, and no one dwarfs the others.
export function chartsOf(courses) {
  const charts = [];
  const most = course => Math.max(...course.points.map(point => Math.abs(point[1] ?? 0)));
  for (const course of courses) {
    // Of several lists by gun the first is drawn; the others say the same in another way.
    if (course.stacked && charts.some(chart => chart.unit === course.unit && chart.group && chart.group !== course.group)) continue;
    const size = course.stacked ? null : most(course);
    const chart = charts.find(one => one.unit === course.unit && (size === null || one.size === null || one.size === 0 || size === 0 || (size / one.size < 12 && one.size / size < 12)));
    if (!chart) charts.push({ unit: course.unit, size, group: course.group, series: [course] });
    else {
      chart.series.push(course);
      chart.group ??= course.group;
    }
  }
  return charts;
}

// A result with one course only is a forecast; it continues the measured one that its module reads.
export function forecastOf(members) {
  // The mean of load_prediction accompanies its median, and is not a second plan.
  const courses = coursesOf(members).filter(course => course.name !== "loadMean" || !members.loadForecast);
  return courses.length === 1 && !courses[0].stacked ? { ...courses[0], expected: true } : null;
}

// A tariff as it stands in a window: a kind for each equal part of the day, and a fee for each kind.
export function tariffOf(members, kinds) {
  for (const value of Object.values(members || {})) {
    if (!value || !Array.isArray(value.feeNo) || value.feeNo.length === 0) continue;
    return value.feeNo.map(code => {
      const kind = kinds?.[code] ?? code;
      const fees = ["ElectricFee", "ServerFee"].map(fee => value[kind + fee]).filter(fee => typeof fee === "number");
      return { kind: labelOr(kind, "Unnamed tariff period"), price: fees.length > 0 ? fees.reduce((total, fee) => total + fee, 0) : null };
    });
  }
  return null;
}

// The tariff's bands from one moment to another, each day alike.
export function bandsOf(tariff, from, to) {
  if (!tariff) return [];
  const day = 24 * HOUR;
  const length = day / tariff.length;
  const ranks = [...new Set(tariff.map(part => part.price))].sort((one, other) => one - other);
  const bands = [];
  for (let start = Math.floor(from / day) * day; start < to; start += day) {
    tariff.forEach((part, index) => {
      const last = bands.at(-1);
      const at = start + index * length;
      if (last && last.label === part.kind) last.to = at + length;
      else bands.push({ from: at, to: at + length, label: part.kind, kind: `rank${Math.min(4, ranks.indexOf(part.price))}`,
        name: part.price == null ? part.kind : `${part.kind} ${part.price.toFixed(2)}` });
    });
  }
  return bands;
}
