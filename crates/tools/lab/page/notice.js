// Short notices on top of the page, or beside a field. A screen reader reads them out.

import { add, byId } from "lab/dom.js";

let timer = 0;
/** How many mistakes have been reported at fields, so that each message has its own ID. */
let mistakes = 0;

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
  show(messageOf(error), true, 12_000);
}

/**
 * Reports a mistake below the field that has it, until the reader types there again.
 * @param {HTMLElement} field
 * @param {Element} row the message becomes its last line
 * @param {unknown} error
 * @returns {() => void} removes the message earlier
 */
export function reportAtField(field, row, error) {
  const text = messageOf(error);
  const id = `mistake-${++mistakes}`;
  row.querySelector(".mistake")?.remove();
  const message = add(row, "p", { id, class: "mistake bad", role: "alert" }, `${text.charAt(0).toUpperCase()}${text.slice(1)}`);
  field.setAttribute("aria-invalid", "true");
  field.setAttribute("aria-describedby", id);
  message.scrollIntoView({ block: "nearest" });
  const clear = () => {
    message.remove();
    field.removeAttribute("aria-invalid");
    field.removeAttribute("aria-describedby");
  };
  row.addEventListener("input", clear, { once: true });
  return clear;
}

/** @param {unknown} error */
function messageOf(error) {
  return error instanceof Error ? error.message : String(error);
}
