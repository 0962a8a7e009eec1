// What happened, and why: the list of events, and the answers of the engine.

import { add, addButton, clock } from "lab/dom.js";
import { explanationsFor } from "lab/glossary.js";
import { asTyped } from "lab/operations.js";
import { timeOf } from "lab/play.js";

/** @typedef {import("./types.js").Line} Line */
/** @typedef {import("./types.js").Why} Why */
/** @typedef {import("./types.js").Step} Step */

/** A sign for each kind of event, so that colour is not needed. */
export const SIGNS = { up: "▲", down: "▼", fault: "⚡", broken: "◆", rest: "•" };

/**
 * Names in a row; of many only the first ones.
 * @param {string[]} who
 */
export function subjects(who) {
  return who.length > 7 ? `${who.slice(0, 6).join(", ")} and ${who.length - 6} more` : who.join(", ");
}

/**
 * What comes before the text of an event. An event of the whole network has no subject, and a violation is a sentence of its own.
 * @param {{ who: string[], mark: string }} event
 */
export function subjectOf({ who, mark }) {
  return who[0] === "world" ? "" : `${subjects(who)}${mark === "broken" ? ":" : ""} `;
}

/**
 * A text of `rcsim` with its times as the lab writes them.
 * @param {string} text
 */
export function withLabTimes(text) {
  return text.replaceAll(/T\+0*(\d+\.\d+)s/g, "$1 s");
}

/**
 * Why something happened, in the words of `rcsim`, without what only its reports refer to: the names of faults and the numbers of
 * steps.
 * @param {{ why: string }} event
 */
export function reasonOf({ why }) {
  return withLabTimes(why.replace(/;? ?because of steps? [\d, and]+$/, "").replace(/^(fault|timeline entry) [^\s,]+(, |$)/, ""));
}

/**
 * @param {HTMLElement} list
 * @param {Line[]} lines
 * @param {string | null} about what to say if nothing happens
 * @param {(index: number) => void} choose
 */
export function drawStory(list, lines, about, choose) {
  list.replaceChildren();
  if (!lines.length) add(list, "li", { class: "calm" }, about ?? "Nothing happens in this run.");
  lines.forEach((line, index) => {
    const side = typeof line.side === "number" ? "AB"[line.side] : null;
    const item = addButton(add(list, "li", { class: side && `only ${side}` }), "", () => choose(index), { class: line.mark });
    add(item, "time", {}, clock(timeOf(line)));
    add(item, "i", { "aria-hidden": "true" }, SIGNS[line.mark]);
    const text = add(item, "span");
    if (side) add(text, "em", {}, `${side} `);
    if (subjectOf(line)) add(text, "b", {}, subjectOf(line));
    text.append(line.what);
  });
}

/**
 * Marks where the reader is.
 * @param {HTMLElement} list
 * @param {number} line
 */
export function markStory(list, line) {
  const before = list.querySelector("[aria-current]");
  const now = line < 0 ? undefined : list.children[line]?.firstElementChild;
  // A list that was hidden, or had another height, has lost its place.
  const height = String(list.clientHeight);
  if (before === now && list.dataset.height === height) return;
  list.dataset.height = height;
  before?.removeAttribute("aria-current");
  now?.setAttribute("aria-current", "step");
  [...list.children].forEach((item, index) => item.classList.toggle("later", index > line));
  if (now instanceof HTMLElement) list.scrollTop = now.offsetTop - Math.max(0, list.clientHeight - now.clientHeight) / 2;
  else list.scrollTop = 0;
}

/**
 * An answer: what it goes back to, step by step. Each step leads to its moment.
 * @param {HTMLElement} panel
 * @param {Why} why
 * @param {(ms: number) => void} goTo
 * @param {() => void} close
 */
export function drawWhy(panel, why, goTo, close) {
  panel.replaceChildren();
  const head = add(panel, "h2", {}, `${why.title[0].toUpperCase()}${why.title.slice(1)}`);
  addButton(head, "×", close, { class: "close", "aria-label": "Close" });
  if (why.short) add(panel, "p", { class: "short" }, why.short);
  for (const remark of why.remarks) {
    // The steps follow anyway; those that `rcsim explain` announces need no line here.
    const text = withLabTimes(remark).replace(/^cause: /, "Cause: ").replace(/^the last step reached: .*/, "Only these steps towards it happened:").replace(/^the steps below led to that$/, "");
    if (text) add(panel, "p", { class: remark.startsWith("cause: ") || !why.steps.length ? "short" : "" }, text);
  }
  drawSteps(panel, why.steps, goTo);
  if (why.refused.length) {
    const more = add(panel, "details");
    add(more, "summary", {}, `Requests that were refused, and steps that were postponed (${why.refused.length})`);
    drawSteps(more, why.refused, goTo);
  }
  const words = explanationsFor(why.steps.map((step) => step.what).join("\n"));
  if (!words.length) return;
  const more = add(panel, "details");
  add(more, "summary", {}, "What the words mean");
  for (const text of words) add(more, "p", {}, text);
}

/**
 * @param {Element} parent
 * @param {Step[]} steps
 * @param {(ms: number) => void} goTo
 */
function drawSteps(parent, steps, goTo) {
  const list = add(parent, "ol", { class: "steps" });
  for (const step of steps) {
    const item = addButton(add(list, "li"), "", () => goTo(step.t), { class: step.mark });
    add(item, "time", {}, clock(step.t));
    add(item, "i", { "aria-hidden": "true" }, SIGNS[step.mark]);
    const text = add(item, "span");
    if (subjectOf(step)) add(text, "b", {}, subjectOf(step));
    text.append(`${asTyped(step.what)} `);
    const reason = reasonOf(step);
    if (reason) add(text, "small", {}, reason);
  }
}
