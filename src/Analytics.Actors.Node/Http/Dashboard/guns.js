// The texts and marks that the fleet's page and a station's page share.
import { count, h } from "./parts.js";

export const DOWN_STATES = ["faulted", "offline", "unavailable"];
export const STATES = ["available", "occupied", ...DOWN_STATES, "unknown"];

export const stateName = state => state === "up" ? "available or occupied" : state;
export const stateMark = (state, text = stateName(state)) => h("span", { class: `key state ${state}` }, text);
export const gunName = gun => `Gun ${gun}`;

// The value is rounded down, so that an uptime just below a target is not shown as the target.
export function uptimeText({ uptime, mostly_unknown: isMostlyUnknown }) {
  if (uptime == null) return "–";
  const percent = `${(Math.floor(uptime * 10000 + 1e-9) / 100).toFixed(2)} %`;
  return isMostlyUnknown ? h("span", { class: "dim" }, percent, h("small", null, " (mostly unknown)")) : percent;
}

export const failedText = figures => figures.attempts == null ? "–" : `${count(figures.failed_attempts)} of ${count(figures.attempts)}`;

export function duration(ms) {
  const minutes = Math.floor(Math.max(0, ms) / 60000);
  const hours = Math.floor(minutes / 60);
  if (minutes === 0) return `${Math.floor(Math.max(0, ms) / 1000)} s`;
  if (hours === 0) return `${minutes} min`;
  return hours < 24 ? `${hours} h ${minutes % 60} min` : `${Math.floor(hours / 24)} d ${hours % 24} h`;
}
