// Keeps the recent deployments and rollbacks, which the charts mark.
import { get } from "./parts.js";

/** @type {{ version: number, applied: number, code: string }[]} */
let known = [];

// A page must not wait for the database, so it shows the marks from its next refresh.
export async function refreshDeployments() {
  known = await get("api/v1/deployments").catch(() => known);
}

/** @param {number} offsetMs The distance of the chart's time axis from UTC. */
export const deploymentMarks = offsetMs => known.map(one => ({ at: one.applied + offsetMs, label: `v${one.version}`, text: `Version ${one.version}: ${one.code}` }));

/** @param {number} ms */
export const firstVersionAfter = ms => known.findLast(one => one.applied > ms)?.version;
