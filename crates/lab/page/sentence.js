// The sentence about the moment that is shown: the last event, and an explanation of its hardest word.

import { add, byId } from "lab/dom.js";
import { shortExplanationFor } from "lab/glossary.js";
import { SIGNS, reasonOf, subjectOf } from "lab/story.js";

/** @typedef {import("./contrast.js").Contrast} Contrast */
/** @typedef {import("./stage.js").Stage} Stage */
/** @typedef {import("./types.js").Line} Line */
/** @typedef {import("./types.js").NodeState} NodeState */

/**
 * @param {Stage} stage
 * @param {Line | undefined} line the last event; nothing before the first one
 * @param {Contrast | null} contrast the differences, if two runs are side by side
 */
export function drawSentence({ plan, run, states }, line, contrast) {
  const says = byId("says");
  byId("why").hidden = !line;
  const reason = line && (contrast?.otherWinner(line) ?? reasonOf(line));
  const key = JSON.stringify([run.fingerprint, contrast?.about(line), line, reason]);
  if (says.dataset.key === key) return;
  says.dataset.key = key;
  says.replaceChildren();
  says.className = line?.mark ?? "rest";
  if (contrast) add(says, "em", {}, `${contrast.about(line)} `);
  byId("word").textContent = line ? shortExplanationFor(line.what) : "";
  if (!line) {
    says.append(beginningInWords(states));
    return;
  }
  add(says, "i", { "aria-hidden": "true" }, SIGNS[line.mark]);
  const isClient = plan.scenario.clients?.some((/** @type {{ name?: string }} */ client) => client.name === line.who[0]);
  if (subjectOf(line)) add(says, "b", {}, `${isClient ? "client " : ""}${subjectOf(line)}`);
  says.append(`${line.what} `);
  if (reason) add(says, "small", {}, reason);
}

/**
 * The cluster before its first event.
 * @param {NodeState[]} states
 */
function beginningInWords(states) {
  const masters = states.filter((state) => state.master && state.slots).length;
  const replicas = states.filter((state) => state.master === false).length;
  if (!masters) return `${states.length} nodes are running, and none of them has slots yet.`;
  return `All is well: ${masters} masters (●) share the keys${replicas ? `, and ${replicas} replicas (○) copy them` : ""}.`;
}
