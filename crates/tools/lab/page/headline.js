// Chooses the largest sentence of the page: the last event while the stage still shows it, and otherwise the cluster's health.

import { overdueAt } from "lab/application-requests.js";
import { clock } from "lab/dom.js";
import { healthOf } from "lab/health.js";
import { reasonOf, subjectOf } from "lab/story.js";

/** @typedef {import("./types.js").Line} Line */
/** @typedef {import("./types.js").NodeState} NodeState */

/**
 * @typedef {object} Headline
 * @property {import("./types.js").Mark} mark
 * @property {string} subject empty unless it is an event of some hosts
 * @property {string} text
 * @property {string} aside in small type
 */

/** The state in which an event leaves its node. @type {Record<string, (state: NodeState) => boolean>} */
const LEAVES = {
  "state-ok": (state) => state.process === "runs" && state.ok,
  "state-fail": (state) => state.process === "runs" && !state.ok,
  promoted: (state) => state.master,
  reconfigured: (state) => !state.master,
  crashed: (state) => state.process !== "runs",
  exited: (state) => state.process !== "runs",
  "powered-off": (state) => state.process !== "runs",
  paused: (state) => state.process !== "runs",
  resumed: (state) => state.process === "runs",
  started: (state) => state.process === "runs",
};

/** @type {Record<import("./health.js").Health["mark"], import("./types.js").Mark>} */
const MARKS = { good: "up", warn: "down", bad: "down" };

/**
 * @param {{ run: import("./types.js").Run, states: NodeState[], ms: number }} moment the one that is shown
 * @param {Line | undefined} line the last event; nothing before the first one
 * @returns {Headline}
 */
export function headlineOf({ run, states, ms }, line) {
  // Good news of the past would hide that the application still waits.
  const isStale = line?.mark === "up" && ms > line.until + 1 && overdueAt(run.applications?.requests ?? [], ms);
  if (line && !isStale && isStillTrue(line, run.nodes, states)) return { mark: line.mark, subject: subjectOf(line), text: line.what, aside: reasonOf(line) };
  const { mark, sentence } = healthOf(run, states, ms);
  return { mark: MARKS[mark], subject: "", text: sentence, aside: line ? `from ${clock(line.t)}: ${subjectOf(line)}${line.what}` : "" };
}

/**
 * A line joins events of several moments, and a later event of the same instant may undo it.
 * @param {Line} line
 * @param {string[]} names
 * @param {NodeState[]} states
 */
function isStillTrue({ ask, who }, names, states) {
  const leaves = LEAVES[ask?.event ?? ""];
  return !leaves || states.every((state, place) => !who.includes(names[place]) || leaves(state));
}
