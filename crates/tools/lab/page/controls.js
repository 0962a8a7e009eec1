// The buttons and the keys that lead through time.

import { byId } from "lab/dom.js";
import { listenForKeys } from "lab/keys.js";

/**
 * @typedef {object} Parts
 * @property {import("./screen.js").Screen} screen
 * @property {import("./changes.js").Changes} changes
 * @property {import("./questions.js").Questions} questions
 * @property {import("./lecture.js").Lecture} lecture
 */

/** @param {Parts} parts */
export function listen(parts) {
  const { screen, lecture } = parts;
  const { time } = screen;
  // A lesson hides the controls of time, so their keys lead through the lesson instead.
  const isGuided = () => screen.branches.lesson?.hasControls === false;
  const forth = () => (lecture.isOn || isGuided() ? lecture.next() : time.step(1));
  const back = () => (lecture.isOn || isGuided() ? lecture.back() : time.step(-1));
  const space = () => (isGuided() ? forth() : time.toggle());
  listenToButtons(screen);
  const hasKeys = /** @type {HTMLInputElement} */ (byId("keys"));
  listenForKeys({ ...keysOf(parts), " ": space, ArrowRight: forth, ArrowLeft: back }, () => hasKeys.checked);
  // The keys of a presenter's remote. On any other page they scroll, so they have a meaning only in a lecture.
  listenForKeys({ PageDown: forth, PageUp: back, ArrowDown: forth, ArrowUp: back }, () => lecture.isOn);
}

/** @param {import("./screen.js").Screen} screen */
function listenToButtons(screen) {
  const { time } = screen;
  byId("play").addEventListener("click", () => time.toggle());
  byId("back").addEventListener("click", () => time.step(-1));
  byId("next").addEventListener("click", () => time.step(1));
  byId("time").addEventListener("input", (event) => time.seek(Number(/** @type {HTMLInputElement} */ (event.target).value)));
  byId("pace").addEventListener("change", (event) => (time.pace = Number(/** @type {HTMLSelectElement} */ (event.target).value)));
  byId("closer").addEventListener("click", () => screen.zoom(0.5));
  byId("wider").addEventListener("click", () => screen.zoom(2));
  addEventListener("resize", () => screen.resize());
}

/** @param {Parts} parts */
function keysOf({ screen, changes, questions, lecture }) {
  return {
    m: () => void screen.stepMessage(1),
    M: () => void screen.stepMessage(-1),
    w: () => questions.askNow(),
    u: () => changes.undo(),
    b: () => changes.fork(),
    c: () => changes.compare(),
    "+": () => screen.zoom(0.5),
    "-": () => screen.zoom(2),
    ".": () => (lecture.isOn ? lecture.next() : screen.branches.lesson?.next()),
    Escape: () => (byId("why-panel").hidden ? lecture.turn(false) : questions.close()),
  };
}
