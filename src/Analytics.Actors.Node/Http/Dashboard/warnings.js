// What each kind of data warning means for an operator. The node's own message has the details.
const MEANINGS = {
  "The meter sent an implausible reading. The energy was corrected.":
    ["counter-glitch", "counter-reset", "counter-jump", "mixed-counters", "start-register", "invalid-reading", "beyond"],
  "Meter readings are missing or contradict each other, so the energy may be inaccurate.":
    ["power-mismatch", "power-gap", "unknown-energy", "unused-reading", "overlapping-intervals"],
  "The meter counted energy outside a charging session. That energy is in no figure.": ["uncounted-growth"],
  "The start or the stop of a session is missing or unclear, so a session may be incomplete.":
    ["missing-start", "missing-stop", "unmatched-stop", "foreign-id", "overlapping-transactions", "ambiguous-gun"],
  "Data arrived late, so some earlier figures do not include it.": ["late-correction", "late-session", "outdated", "older-than-ttl"],
  "The meter is updated too rarely, so energy appears later than it was delivered.": ["stale-counter"],
  "A clock or a time zone is wrong, so data may appear at the wrong time.":
    ["wrong-clock", "clock-lag", "time-ahead", "timestamp", "unknown-time-zone"],
  "The charger's heartbeats do not fit its offline limit, so its offline time may be wrong.": ["heartbeat-interval"],
  "The charger keeps restarting. It may not work although it counts as up.": ["boot-loop"],
  "A connector delivered energy while it was reported as down, so its statuses are unreliable.": ["charging-while-down"],
  "A meter still rose after its connector went down. The connector may work although it counts as down.": ["meter-after-fault"],
  "The charger's last boot was not accepted, but it keeps sending. It may work although it counts as down.": ["boot-not-accepted"],
  "The charger changes its state so often that its timeline may be inaccurate.": ["too-many-events"],
  "Several values arrived for the same time, and only one of them was kept.": ["repeated-time", "finer"],
  "Records lack expected values, so the figures may have gaps.": ["no-keys", "no-series", "null-key", "partial", "erased"],
  "Values seem to have another unit or meaning than the pipeline expects, so results may be wrong.":
    ["other-unit", "probable-counter", "tariff-positions"],
  "The device is not assigned to a station, so its data is not used yet.": ["unknown-device"],
  "The station id in the records is missing or unusual, so data may count for the wrong station.": ["id-of-key", "id-as-fraction"],
};

const BY_KIND = new Map(Object.entries(MEANINGS).flatMap(([meaning, kinds]) => kinds.map(kind => [kind, meaning])));

export const meaningOf = kind => BY_KIND.get(kind) ?? "Some data was corrected or ignored, so figures may be inaccurate.";
