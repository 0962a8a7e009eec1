// Draws the headline of the moment that is shown, and an explanation of its hardest word.

import { add, byId } from "lab/dom.js";
import { shortExplanationFor } from "lab/glossary.js";
import { headlineOf } from "lab/headline.js";
import { SIGNS } from "lab/story.js";

/** @typedef {import("./contrast.js").Contrast} Contrast */
/** @typedef {import("./stage.js").Stage} Stage */
/** @typedef {import("./types.js").Line} Line */

/**
 * @param {Stage} stage that of the line
 * @param {Line | undefined} line the last event; nothing before the first one
 * @param {Contrast | null} contrast the differences, if two runs are side by side
 */
export function drawSentence({ plan, run, states, ms }, line, contrast) {
  const says = byId("says");
  byId("why").hidden = !line;
  const { mark, subject, text, aside } = headlineOf({ run, states, ms }, line);
  const reason = (line && contrast?.otherWinner(line)) ?? aside;
  const key = JSON.stringify([run.fingerprint, contrast?.about(line), line, text, reason]);
  if (says.dataset.key === key) return;
  says.dataset.key = key;
  says.replaceChildren();
  says.className = mark;
  if (contrast) add(says, "em", {}, `${contrast.about(line)} `);
  byId("word").textContent = line ? shortExplanationFor(line.what) : "";
  add(says, "i", { "aria-hidden": "true" }, SIGNS[mark]);
  const isClient = plan.scenario.clients?.some((/** @type {{ name?: string }} */ client) => client.name === line?.who[0]);
  if (subject) add(says, "b", {}, `${isClient ? "client " : ""}${subject}`);
  says.append(`${text} `);
  if (reason) add(says, "small", {}, reason);
}
