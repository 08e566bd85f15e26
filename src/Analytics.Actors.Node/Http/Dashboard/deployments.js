// Keeps the recent deployments and rollbacks, which the charts mark.
import { get } from "./parts.js";

const REFRESH_MS = 10000;

/** @type {{ version: number, applied: number, code: string }[]} */
let known = [];
let requestedMs = 0;

// A page must not wait for the database, so it shows the marks from its next refresh.
export async function refreshDeployments() {
  if (Date.now() - requestedMs < REFRESH_MS) return;
  requestedMs = Date.now();
  known = await get("api/v1/deployments").catch(() => known);
}

/** @param {number} offsetMs The distance of the chart's time axis from UTC. */
export const deploymentMarks = offsetMs => known.map(one => ({ at: one.applied + offsetMs, label: `v${one.version}`, text: `Version ${one.version}: ${one.code}` }));

/**
 * Returns the first version after a time whose description names the module.
 * @param {number} ms
 * @param {string} module
 */
export const firstVersionAfter = (ms, module) => known.findLast(one => one.applied > ms && one.code.split(", because")[0].split(" ").includes(module))?.version;
