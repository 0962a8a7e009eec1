// The runs that were made last, by what decides them: going back to one costs nothing.

import { ask } from "lab/engine.js";
import { asTyped } from "lab/operations.js";
import { scenarioOf } from "lab/plan.js";

/** @typedef {import("./types.js").Plan} Plan */
/** @typedef {import("./types.js").Run} Run */
/** @typedef {{ scenario: Record<string, import("./types.js").Json>, seed: string }} Input */

const KEPT = 12;

/** @type {Map<string, Run>} */
const runs = new Map();

/**
 * What the engine needs to make the run of a plan.
 * @param {Plan} plan
 * @returns {Input}
 */
export function inputOf(plan) {
  return { scenario: scenarioOf(plan), seed: plan.seed };
}

/**
 * @param {Plan} plan
 * @returns {Promise<Run>}
 */
export async function runOf(plan) {
  const input = inputOf(plan);
  const key = JSON.stringify(input);
  const run = runs.get(key) ?? inReadersWords(await ask({ ask: "run", ...input }));
  runs.delete(key);
  runs.set(key, run);
  if (runs.size > KEPT) runs.delete([...runs.keys()][0]);
  return run;
}

/**
 * Shows the commands of a run as the reader has typed them.
 * @param {Run} run
 */
function inReadersWords(run) {
  for (const line of run.lines) line.what = asTyped(line.what);
  for (const program of run.programs) program.typed = asTyped(program.typed);
  return run;
}
