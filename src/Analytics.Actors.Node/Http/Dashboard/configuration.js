import { card, get, h, link, moment, plan, steer, table } from "./parts.js";

export async function configuration([], query) {
  const version = query.get("version");
  const shown = await get(`api/v1/config${version ? `?version=${encodeURIComponent(version)}` : ""}`);
  const other = shown.history.map(one => one.version).filter(one => one < shown.version).sort((one, two) => two - one)[0];
  const before = other ? await get(`api/v1/config?version=${other}`) : null;
  const behind = shown.nodes.filter(node => node.version !== shown.current);
  return {
    title: "Configuration",
    // What somebody types must not be overwritten.
    once: true,
    content: [
      h("div", { class: "head" }, h("h1", null, "Configuration"), h("span", { class: "quiet" }, `Version ${shown.version}${shown.version === shown.current ? " (active)" : ""}, applied${shown.by ? ` by ${shown.by}` : ""} on ${moment(shown.applied)}.${shown.version === shown.current ? "" : ` The active version is ${shown.current}.`}`)),
      behind.length > 0 && h("p", { class: "warn" }, `Nodes that do not run version ${shown.current} yet: ${behind.map(node => `${node.node} (${node.version})`).join(", ")}`),
      card("pipeline.json", "edit the pipeline, preview the changes, then apply them", editor(shown)),
      before && card(`Changes since version ${other}`, null, difference(before.text, shown.text)),
      card("Versions", null, table([["Version", "n"], ["Applied"], ["Applied by"], ["Comment"], ["Code"]], shown.history.map(one => [
        link(`configuration?version=${one.version}`, one.version), [moment(one.applied), "word"], one.by, [one.comment, "break"], [one.code || "", "break"]]))),
    ],
  };
}

function editor(shown) {
  const text = h("textarea", { "aria-label": "pipeline.json", spellcheck: "false", rows: 24 });
  text.value = shown.text;
  const outcome = h("div", { role: "status" });
  const apply = h("button", {
    type: "button", disabled: true,
    onclick: () => steer("Apply", `The pipeline will be stored as version ${shown.current + 1} and applied on every node.`, "api/v1/config/apply", { text: text.value, expected: shown.current, comment: "Applied from the dashboard" },
      () => "Applied."),
  }, "Apply");
  text.oninput = () => { apply.disabled = true; };
  const look = async () => {
    const found = await plan(text.value).catch(failure => ({ refused: true, problems: [failure.message], changes: [], routing: [], warnings: [], refusals: [] }));
    apply.disabled = found.refused || found.unchanged || found.problems.length > 0;
    outcome.replaceChildren(found.unchanged ? h("p", null, "No changes. The pipeline is equivalent to the active version.") : "", ...[["bad", [...found.problems, ...found.refusals || []]], ["warn", found.warnings]]
      .flatMap(([kind, lines]) => lines.map(line => h("p", { class: `${kind} break` }, typeof line === "string" ? line : JSON.stringify(line)))),
      found.changes.length > 0 ? table([["Item"], ["Change"], ["Effect"]], found.changes.map(change => [[change.what, "break"], [change.change, "break"], change.effect])) : "");
  };
  return [text, h("p", { class: "buttons" }, h("button", { type: "button", class: "strong", onclick: look }, "Preview changes"), apply), outcome];
}

// Lines that one text has and the other has not, with their surroundings, by the longest common part.
function difference(before, after) {
  const [old, made] = [before.split("\n"), after.split("\n")];
  let [head, tail] = [0, 0];
  while (head < old.length && head < made.length && old[head] === made[head]) head++;
  while (tail < old.length - head && tail < made.length - head && old.at(-1 - tail) === made.at(-1 - tail)) tail++;
  const [one, other] = [old.slice(head, old.length - tail), made.slice(head, made.length - tail)];
  if (one.length === 0 && other.length === 0) return h("p", { class: "dim" }, "No changes.");
  if (one.length * other.length > 4e6) return h("p", { class: "dim" }, `The difference is too large to show: ${one.length} lines were replaced by ${other.length} lines.`);
  const common = Array.from({ length: one.length + 1 }, () => new Uint32Array(other.length + 1));
  for (let i = one.length - 1; i >= 0; i--) for (let j = other.length - 1; j >= 0; j--)
    common[i][j] = one[i] === other[j] ? common[i + 1][j + 1] + 1 : Math.max(common[i + 1][j], common[i][j + 1]);
  const lines = [];
  for (let i = 0, j = 0; i < one.length || j < other.length;) {
    if (i < one.length && j < other.length && one[i] === other[j]) { lines.push([" ", one[i++]]); j++; }
    else if (j >= other.length || (i < one.length && common[i + 1][j] >= common[i][j + 1])) lines.push(["-", one[i++]]);
    else lines.push(["+", other[j++]]);
  }
  const near = lines.map((_, index) => lines.slice(Math.max(0, index - 3), index + 4).some(([sign]) => sign !== " "));
  return h("pre", { class: "difference" }, lines.map(([sign, line], index) => near[index]
    ? h("span", { class: { "+": "added", "-": "removed" }[sign] }, `${sign} ${line}\n`) : near[index - 1] ? h("span", { class: "dim" }, "…\n") : null));
}
