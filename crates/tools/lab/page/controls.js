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
  // A key that is held down would rush through questions and their answers.
  const goOn = (/** @type {KeyboardEvent} */ event) => void (event.repeat || lecture.pressOn());
  const forth = (/** @type {KeyboardEvent} */ event) => (lecture.isOn || isGuided() ? goOn(event) : time.step(1));
  const back = () => (lecture.isOn || isGuided() ? lecture.back() : time.step(-1));
  const up = () => void (screen.branches.lesson?.scrollBack() || back());
  const space = (/** @type {KeyboardEvent} */ event) => (isGuided() ? goOn(event) : time.toggle());
  const dot = (/** @type {KeyboardEvent} */ event) => void ((lecture.isOn || screen.branches.lesson) && goOn(event));
  listenToButtons(screen);
  const hasKeys = /** @type {HTMLInputElement} */ (byId("keys"));
  listenForKeys({ ...keysOf(parts), " ": space, ".": dot, ArrowRight: forth, ArrowLeft: back }, () => hasKeys.checked);
  // In a lesson, these would leave it for another branch, or run ahead to the answer of its question.
  listenForKeys(keysOfLab(parts), () => hasKeys.checked && !isGuided());
  // The keys of a presenter's remote. On any other page they scroll, so they have a meaning only in a lecture.
  listenForKeys({ PageDown: forth, PageUp: up, ArrowDown: forth, ArrowUp: up }, () => lecture.isOn);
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
    w: () => questions.askNow(),
    u: () => changes.undo(),
    "+": () => screen.zoom(0.5),
    "-": () => screen.zoom(2),
    Escape: () => (byId("why-panel").hidden ? lecture.turn(false) : questions.close()),
  };
}

/** @param {Parts} parts */
function keysOfLab({ screen, changes }) {
  return {
    m: () => void screen.stepMessage(1),
    M: () => void screen.stepMessage(-1),
    b: () => changes.fork(),
    c: () => changes.compare(),
  };
}
