// Shows times in the one time zone of a page.
const MINUTE = 60000;
// The node's messages have times in UTC. A time in quotes is a value from a record, and stays as it is.
const MESSAGE_TIME = /(?<!["\w])(\d{4}-\d\d-\d\d) (\d\d:\d\d:\d\d)Z/g;

// The name is that of a zone, or an offset such as +08:00. Without a name, or with one that the browser lacks, the browser's zone applies.
export function zoneOf(name) {
  const [, sign, hours, minutes] = /^([+-])(\d\d):(\d\d)$/.exec(name) ?? [];
  const offset = sign ? Number(`${sign}1`) * (hours * 60 + Number(minutes)) * MINUTE : 0;
  let format;
  try {
    format = new Intl.DateTimeFormat("sv", { timeZone: sign ? "UTC" : name ?? undefined, dateStyle: "short", timeStyle: "medium" });
  } catch {
    return zoneOf(null);
  }
  const second = ms => ms == null ? "–" : format.format(ms + offset);
  return {
    name: sign ? `UTC${name}` : name ?? format.resolvedOptions().timeZone,
    second,
    minute: ms => second(ms).slice(0, 16),
    inMessage: text => text.replace(MESSAGE_TIME, (whole, date, time) => {
      const ms = Date.parse(`${date}T${time}Z`);
      return Number.isNaN(ms) ? whole : second(ms);
    }),
  };
}

export const browserZone = zoneOf(null);
