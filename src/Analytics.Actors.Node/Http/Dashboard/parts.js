// What all pages are made of: elements, tables, numbers and times as text, and the node's API. All text goes in as text, never as markup:
// ids and messages come from records that anybody may have written.
const EVENTS = ["onclick", "onsubmit", "oninput", "onchange", "onkeydown", "onpointermove", "onpointerleave"];

function make(element, options, children) {
  for (const [name, value] of Object.entries(options || {})) {
    if (value == null || value === false) continue;
    if (EVENTS.includes(name)) element[name] = value;
    else element.setAttribute(name, value === true ? "" : value);
  }
  element.append(...children.flat(Infinity).filter(child => child != null && child !== false));
  return element;
}

export const h = (tag, options, ...children) => make(document.createElement(tag), options, children);
export const svg = (tag, options, ...children) => make(document.createElementNS("http://www.w3.org/2000/svg", tag), options, children);

// Makes what is shown equal to what was made, and leaves alone what is: focus, selected text, open details and typed words stay.
export function show(shown, ...made) {
  change(shown, h("div", null, ...made));
}

function change(shown, made) {
  const [before, after] = [[...shown.childNodes], [...made.childNodes]];
  after.forEach((next, index) => {
    const old = before[index];
    if (!old) shown.append(next);
    else if (old.nodeName !== next.nodeName || old.dataset?.key !== next.dataset?.key) old.replaceWith(next);
    else if (old.nodeType === Node.TEXT_NODE) old.data === next.data || (old.data = next.data);
    // A drawing is drawn anew as a whole, or not at all.
    else if (!next.dataset.drawn) adopt(old, next);
    else if (old.dataset.drawn !== next.dataset.drawn) old.replaceWith(next);
  });
  before.slice(after.length).forEach(old => old.remove());
}

function adopt(shown, made) {
  // Somebody has opened or closed details; and a style stands in no attribute: the page's policy allows none.
  const isOwn = name => name === "open" || name === "style";
  for (const { name, value } of made.attributes) if (!isOwn(name) && shown.getAttribute(name) !== value) shown.setAttribute(name, value);
  for (const { name } of [...shown.attributes]) if (!isOwn(name) && !made.hasAttribute(name)) shown.removeAttribute(name);
  if (shown.style.cssText !== made.style.cssText) shown.style.cssText = made.style.cssText;
  for (const name of EVENTS) if (shown[name] || made[name]) shown[name] = made[name];
  change(shown, made);
}

const whole = new Intl.NumberFormat("en", { maximumFractionDigits: 0 });
const fine = new Intl.NumberFormat("en", { maximumSignificantDigits: 3 });
export const sum = (items, of) => items.reduce((total, item) => total + (of(item) || 0), 0);
export const count = value => value == null ? "–" : whole.format(value);
export const number = value => value == null ? "–" : Math.abs(value) >= 1000 ? whole.format(value) : Math.abs(value) < 1e-9 ? "0" : fine.format(value);
// Timestamps have a resolution of 1 ms, so a difference of zero means less than that.
export const span = seconds => seconds == null ? "–" : seconds <= 0 ? "<1 ms" : seconds < 1e-6 ? "<1 µs" : seconds < 0.0009995 ? `${whole.format(seconds * 1e6)} µs`
  : seconds < 0.9995 ? `${fine.format(seconds * 1000)} ms` : seconds < 120 ? `${fine.format(seconds)} s`
  : seconds < 7200 ? `${whole.format(seconds / 60)} min` : seconds < 172800 ? `${whole.format(seconds / 3600)} h` : `${whole.format(seconds / 86400)} days`;
// Module calls are timed in microseconds.
export const callTime = seconds => seconds === 0 ? "<1 µs" : span(seconds);
export const took = call => call?.took_us == null ? "" : callTime(call.took_us / 1e6);
export const plural = (value, noun) => `${count(value)} ${noun}${value === 1 ? "" : "s"}`;
export const outcomeText = outcome => outcome === "nothing" ? "no result" : outcome;
export const clock = ms => ms == null ? "–" : new Date(ms).toLocaleTimeString("en-GB");
export const moment = ms => ms == null ? "–" : new Date(ms).toLocaleString("sv");
export const since = (ms, now) => ms == null ? "never" : `${span(Math.max(0, now - ms) / 1000)} ago`;

export const link = (address, text, name) => h("a", { href: `#/${address}`, class: name }, text);
export const stationLink = id => link(`station/${encodeURIComponent(id)}`, id, id.length > 28 ? "break" : "word");
export const moduleLink = name => link(`module/${encodeURIComponent(name)}`, name);
// A command that shows something leads to the page that shows the same.
export function way(command) {
  const pages = [[/^analytics dead-letters show (\S+)$/, letter => `dead-letters/${letter}`], [/^analytics modules list$/, () => "modules"], [/^analytics stations$/, () => "stations"],
    [/^analytics station '?([^' ]+)'? why$/, id => `station/${encodeURIComponent(id)}`], [/^analytics dead-letters list$/, () => "dead-letters"], [/^analytics (cluster status|sources)$/, () => "overview"]];
  const [pattern, page] = pages.find(([pattern]) => pattern.test(command)) || [];
  return pattern ? link(page(pattern.exec(command)[1]), command) : command;
}

// Links the command that a message suggests. The command is quoted, or it ends the message.
export function sentence(text) {
  const [, said, command, rest] = /^(.*")(analytics [a-z][^"]*)(".*)$/s.exec(text) || /^(.*?)(analytics [a-z][^;]*?)(\.?)$/s.exec(text) || [null, text, "", ""];
  return [said, command && way(command), rest];
}

export const card = (title, note, ...children) => h("section", { class: "card" }, title && h("h2", null, title, note && h("small", null, " ", note)), children);

// Columns are [heading, class]; cells are text, elements, or [content, class]. On a phone each row stands by itself, its cells named.
export function table(columns, rows, empty = "None.") {
  const cell = (content, name, column) => h("td", { "data-name": columns[column][0], class: [columns[column][1], name].filter(Boolean).join(" ") || null }, content ?? "");
  return h("div", { class: "scroll" }, h("table", null,
    h("thead", null, h("tr", null, columns.map(([name, kind, heading]) => h("th", { scope: "col", class: kind }, heading ?? name)))),
    h("tbody", null, rows.length === 0
      ? h("tr", null, h("td", { colspan: columns.length, class: "dim" }, empty))
      : rows.map(cells => h("tr", null, cells.map((content, column) => Array.isArray(content) ? cell(content[0], content[1], column) : cell(content, null, column)))))));
}

export const alarm = value => [count(value), value > 0 ? "bad" : "dim"];

// A node that wants to know who asks gets the token that a person gave; this tab keeps it, and no cookie sends it by itself.
export const access = { get token() { return sessionStorage.getItem("token"); }, set token(value) { sessionStorage.setItem("token", value); } };
export class TokenWanted extends Error {}

async function ask(path, options, isFile = false) {
  const answer = await fetch(path, { cache: "no-store", ...options, headers: { ...options?.headers, ...access.token ? { Authorization: `Bearer ${access.token}` } : {} } });
  if (answer.status === 401) throw new TokenWanted("This node requires an API token.");
  if (isFile && answer.ok) return answer.blob();
  const said = await answer.json().catch(() => ({ error: `The node responded with HTTP ${answer.status}.` }));
  // Health says what is wrong with 503, and says it as JSON.
  if (!answer.ok && said.error) throw Object.assign(new Error(said.error), { status: answer.status });
  return said;
}

export const get = path => ask(path);

// A plain link could not send the token.
export async function download(path, name) {
  const href = URL.createObjectURL(await ask(path, {}, true));
  h("a", { href, download: name }).click();
  setTimeout(() => URL.revokeObjectURL(href), 60000);
}

const order = (path, body) => ask(path, { method: "POST", headers: { "Content-Type": "application/json" }, body: JSON.stringify(body) });

export const plan = text => order("api/v1/config/plan", { text });

// Whatever steers asks once, with what it does, and who orders it. What came of it is said in the same place.
export function steer(title, explanation, path, body, done) {
  const dialog = document.getElementById("order");
  const outcome = h("p", { class: "quiet", role: "status" });
  const name = h("input", { name: "by", autocomplete: "name", value: localStorage.getItem("by") || "", maxlength: 100, required: true });
  const give = h("button", { class: "strong" }, title);
  const form = h("form", { method: "dialog" }, h("h2", null, title), h("p", null, explanation), h("label", null, "Your name (for the audit log) ", name), outcome,
    h("div", { class: "buttons" }, give, h("button", { value: "close", formnovalidate: true }, "Close")));
  form.onsubmit = async event => {
    if (event.submitter?.value === "close") return;
    event.preventDefault();
    localStorage.setItem("by", name.value);
    give.disabled = true;
    outcome.textContent = "…";
    try {
      outcome.textContent = done(await order(path, { ...body, by: name.value })) || "Done.";
      outcome.className = "good";
    } catch (failure) {
      outcome.textContent = failure.message;
      outcome.className = "bad";
      give.disabled = false;
    }
  };
  dialog.replaceChildren(form);
  dialog.showModal();
}

export const steerButton = (text, ...given) => h("button", { type: "button", onclick: () => steer(...given) }, text);
