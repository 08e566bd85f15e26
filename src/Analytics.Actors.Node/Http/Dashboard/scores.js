// Shows the live scores of forecasts beside those of the baselines "same time yesterday" and "always zero".
import { card, count, h, moduleLink, moment, number, table } from "./parts.js";

const TITLE = "Forecast accuracy";
const ERROR_COLUMNS = [["Values", "n"], ["MAE", "n"], ["WAPE", "n"], ["Bias", "n"], ["RMSE", "n"]];
const LEGEND = "Bias is forecast minus actual value. Skill is how much lower the MAE is than that of the best baseline in the same periods.";
const BASELINES = { yesterday: "same time yesterday", zero: "always zero" };
const WAITING = "No forecast has been scored yet. Scoring begins when a station's window is full and the first forecast period has ended.";

const percent = fraction => fraction == null ? "–" : `${number(fraction * 100)} %`;
const errorCells = errors => [count(errors.count), number(errors.mae), percent(errors.wape), number(errors.bias), number(errors.rmse)];
// The skill is null if the module has an error and the baseline has none.
const skillCell = skill => skill == null ? ["worse", "bad"] : [percent(skill), skill < 0 ? "bad" : skill > 0 ? "good" : "dim"];
const skillCells = best => best ? [skillCell(best.skill), BASELINES[best.name] ?? best.name] : ["", ""];
const origin = scores => `${scores.version ? `version ${scores.version}, ` : ""}since ${moment(scores.since)}`;

// The baseline may lack some periods. The module then gets a second row, for the periods that both have.
function rows(label, scores) {
  const isPartial = scores.yesterday.count < scores.count;
  const best = scores.best_baseline;
  const isBestPartial = best?.count < scores.count;
  return [
    [label, ...errorCells(scores), ...skillCells(!isBestPartial && best)],
    isPartial && scores.yesterday.count > 0
      && [["… where yesterday is known", "dim"], ...errorCells(scores.beside_yesterday), ...skillCells(isBestPartial && best)],
    [["Same time yesterday", "dim"], ...errorCells(scores.yesterday), "", ""],
    [["Always zero", "dim"], ...errorCells({ count: scores.count, mae: scores.mean_actual, wape: scores.mean_actual > 0 ? 1 : null }), "", ""],
  ].filter(Boolean);
}

function scoresCard(note, content) {
  const columns = [["Forecast"], ...ERROR_COLUMNS, ["Skill", "n"], ["Best baseline"]];
  return card(TITLE, note, table(columns, content, WAITING), content.length > 0 && h("p", { class: "quiet" }, LEGEND));
}

export function moduleScores({ module, scores }) {
  if (!scores) return null;
  return scores.count === 0 ? scoresCard(scores.of, []) : scoresCard(`${scores.of} of all stations, ${origin(scores)}`, rows(module, scores));
}

export function stationScores(modules) {
  const declared = modules.filter(module => module.scores);
  if (declared.length === 0) return null;
  const label = ({ module, scores }) => h("span", null, moduleLink(module), " ", h("small", null, `${scores.of}, ${origin(scores)}`));
  return scoresCard("at this station", declared.filter(module => module.scores.count > 0).flatMap(module => rows(label(module), module.scores)));
}
