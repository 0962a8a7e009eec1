// Short notices on top of the page. A screen reader reads them out.

import { byId } from "lab/dom.js";

let timer = 0;

/**
 * @param {string} text
 * @param {boolean} isError
 * @param {number} forMs how long it stays
 */
function show(text, isError, forMs) {
  byId("toast").textContent = text;
  byId("toast").classList.toggle("error", isError);
  clearTimeout(timer);
  timer = window.setTimeout(() => (byId("toast").textContent = ""), forMs);
}

/** @param {string} text */
export function notify(text) {
  show(text, false, Math.max(3500, 70 * text.length));
}

/** @param {unknown} error */
export function report(error) {
  show(error instanceof Error ? error.message : String(error), true, 12_000);
}
