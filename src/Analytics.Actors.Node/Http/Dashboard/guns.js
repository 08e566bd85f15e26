// The texts and marks that the fleet's page and a station's page share.
import { count, h, plural } from "./parts.js";

export const DOWN_STATES = ["faulted", "offline", "unavailable"];
export const STATES = ["available", "occupied", ...DOWN_STATES, "unknown"];

export const stateName = state => state === "up" ? "available or occupied" : state;
export const stateMark = (state, text = stateName(state)) => h("span", { class: `key state ${state}` }, text);
export const gunName = gun => `Connector ${gun}`;

// The value is rounded down, so that an uptime just below a target is not shown as the target.
export const percentText = share => `${(Math.floor(share * 10000 + 1e-9) / 100).toFixed(2)} %`;

const shareText = share => share == null ? "–" : percentText(share);
export const isAdjusted = figures => figures.adjusted_uptime != null && shareText(figures.adjusted_uptime) !== shareText(figures.uptime);

export function uptimeText(figures) {
  const adjusted = isAdjusted(figures);
  const percent = shareText(adjusted ? figures.adjusted_uptime : figures.uptime);
  const isDoubtful = figures.mostly_unknown && percent !== "–";
  const text = isDoubtful ? h("span", { class: "dim" }, percent, h("small", null, " (mostly unknown)")) : percent;
  return adjusted ? h("span", null, text, h("small", { class: "unadjusted" }, ` ${shareText(figures.uptime)} unadjusted`)) : text;
}

// The rule nevi requires more than the target.
export function isBelowTarget(figures, { rule, target }) {
  const uptime = figures.adjusted_uptime;
  return uptime != null && (rule === "nevi" ? uptime <= target : uptime < target);
}

const CHANGES_SHOWN = 3;
const CHANGES = { down: "went down", up: "came back", flapping: "began to flap", removed: "was removed" };

// Returns the preview of a result of the module reliability, or null for any other result.
export function reliabilityPreview({ changes, last30Days: month, day, date, dayCompleted: isDayCompleted }, zone) {
  if (!Array.isArray(changes) || changes.includes(null) || month?.uptime === undefined) return null;
  const describe = ({ gunNo, change, at, state, errorCodes = [] }) =>
    `${gunName(gunNo)} ${CHANGES[change] ?? change} at ${zone.minute(Date.parse(at) || null)}`
    + (change === "down" ? ` (${[state, errorCodes].flat().join(", ")})` : "");
  return [
    ...changes.slice(-CHANGES_SHOWN).reverse().map(describe),
    changes.length > CHANGES_SHOWN && plural(changes.length - CHANGES_SHOWN, "earlier change"),
    changes.length === 0 && "No connector changed",
    isDayCompleted && day?.uptime != null && `uptime ${percentText(day.uptime)} on ${date}`,
    month.uptime != null && `uptime ${percentText(month.uptime)} in 30 days`,
  ].filter(Boolean).join(" · ");
}

export const failedText = figures => figures.attempts == null ? "–" : `${count(figures.failed_attempts)} of ${count(figures.attempts)}`;

export function duration(ms) {
  const minutes = Math.floor(Math.max(0, ms) / 60000);
  const hours = Math.floor(minutes / 60);
  if (minutes === 0) return `${Math.floor(Math.max(0, ms) / 1000)} s`;
  if (hours === 0) return `${minutes} min`;
  return hours < 24 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}
