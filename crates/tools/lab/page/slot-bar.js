// The owners of the slots as a bar, with marks for single slots.

import { add } from "lab/dom.js";
import { shardColour } from "lab/shards.js";
import { SLOTS, rangesOf } from "lab/states.js";
import { subjects } from "lab/story.js";

/** @typedef {import("./types.js").NodeState} NodeState */

/** A part with fewer slots has no room for a name, or for its range as well. */
const NAMED = 1200, RANGED = 4000;

/**
 * The different slot tables of the running nodes, each with the nodes that have it; the most common one first.
 * @param {NodeState[]} states
 * @param {string[]} names
 * @returns {[Record<string, number>, string[]][]}
 */
export function slotTables(states, names) {
  /** @type {Map<string, string[]>} */
  const tables = new Map();
  states.forEach((state, place) => {
    if (state.process !== "runs") return;
    const key = JSON.stringify(state.owners ?? { 0: -1 });
    tables.set(key, [...(tables.get(key) ?? []), names[place]]);
  });
  return [...tables].sort((a, b) => b[1].length - a[1].length).map(([key, who]) => [JSON.parse(key), who]);
}

/**
 * @param {Element} parent
 * @param {Record<string, number>} owners
 * @param {string[]} names
 * @param {number[]} shards
 */
export function drawOwners(parent, owners, names, shards) {
  const bar = add(parent, "div");
  for (const { first, end, owner } of rangesOf(owners)) {
    const slots = end - first;
    const name = owner < 0 ? "no owner" : names[owner];
    const colour = owner < 0 ? "" : `s${shardColour(shards, owner)}`;
    const part = add(bar, "i", { class: colour, title: `${first}-${end - 1} ${name}` }, slots < NAMED ? "" : name);
    if (slots >= RANGED) add(part, "span", {}, ` ${first}–${end - 1}`);
    part.style.flex = String(slots);
  }
  return bar;
}

/**
 * The bar below the ring: the slot table of most nodes.
 * @param {HTMLElement} parent
 * @param {import("./stage.js").Stage} stage
 * @param {number[]} open slots that are migrating
 * @param {number | null} marked the slot whose keys are shown
 */
export function drawSlotBar(parent, { run, states, history }, open, marked) {
  const from = JSON.stringify([run.fingerprint, states.map((state) => [state.process, state.owners]), open, marked]);
  if (parent.dataset.key === from) return;
  parent.dataset.key = from;
  parent.replaceChildren();
  // A node outside the cluster knows no owner, and that is no disagreement.
  const [common, ...others] = slotTables(states, run.nodes).filter(([owners]) => Object.values(owners).some((owner) => owner >= 0));
  const differing = others.flatMap(([, who]) => who);
  add(parent, "span", {}, "Slots");
  const bar = drawOwners(parent, common?.[0] ?? { 0: -1 }, run.nodes, history.shards);
  for (const slot of new Set([...open, ...(marked === null ? [] : [marked])])) {
    const mark = add(bar, "b", { class: open.includes(slot) && "open", title: `slot ${slot}${open.includes(slot) ? " is open" : ""}` });
    mark.style.left = `${(100 * slot) / SLOTS}%`;
  }
  const remarks = [open.length && `${open.length === 1 ? `slot ${open[0]} is` : "several slots are"} open`, differing.length && `${differing.length > 2 ? `${differing.length} nodes` : subjects(differing)} ${differing.length > 1 ? "disagree" : "disagrees"}`];
  add(parent, "span", { class: "warn" }, remarks.filter(Boolean).join("; "));
}
