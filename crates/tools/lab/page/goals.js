// The goals of a run, each with what was found.

import { add } from "lab/dom.js";

/**
 * @param {HTMLElement} parent
 * @param {import("./types.js").Goal[]} goals
 */
export function drawGoals(parent, goals) {
  const list = add(parent, "div", { class: "goals" });
  for (const { text, met, seen } of goals) {
    const line = add(list, "p");
    add(line, "b", { class: met ? "good" : "bad", role: "img", "aria-label": met ? "met" : "not met" }, met ? "✓ " : "✗ ");
    line.append(text);
    add(line, "small", {}, ` (found: ${seen})`);
  }
}
