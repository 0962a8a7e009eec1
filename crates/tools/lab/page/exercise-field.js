// The field for one setting of an exercise. What the learner types stays there until a run has that value.

import { add } from "lab/dom.js";
import { reportAtField } from "lab/notice.js";

export class ExerciseField {
  /**
   * @param {HTMLElement} parent
   * @param {string} name of the setting
   * @param {string} unit of a bare number; empty if the setting has none
   */
  constructor(parent, name, unit) {
    this.name = name;
    this.row = add(parent, "div", { class: "setting" });
    const attributes = { type: "text", id: `setting-${name}`, placeholder: "default", spellcheck: "false", autocapitalize: "off" };
    const label = add(this.row, "label", {}, name);
    this.input = /** @type {HTMLInputElement} */ (add(label, "input", attributes));
    this.unit = unit;
    this.unitLabel = add(label, "span", { class: "unit" });
    this.input.addEventListener("input", () => this.drawUnit());
    /** The value in the run on the screen. */
    this.inRun = "";
    /** The number of typed values whose runs have not been made yet. */
    this.waiting = 0;
    this.clearMistake = () => {};
    this.drawUnit();
  }

  /** Whether the run on the screen may have another value than the field. */
  get isAhead() {
    return this.waiting > 0 || this.input.value !== this.inRun;
  }

  get isRefused() {
    return this.input.hasAttribute("aria-invalid");
  }

  /**
   * Shows the value of a new run. Typed text gives way only if something else has changed this setting, such as Undo.
   * @param {string} value
   */
  follow(value) {
    if (this.waiting > 0 || value === this.inRun) return;
    this.inRun = value;
    this.reset();
  }

  /** Discards the typed text. */
  reset() {
    this.clearMistake();
    // An assignment would move the caret.
    if (this.input.value !== this.inRun) this.input.value = this.inRun;
    this.drawUnit();
  }

  /** Shows how a bare number is read, because 4 may look like seconds and mean milliseconds. */
  drawUnit() {
    this.unitLabel.textContent = /^[\d.\s]*$/.test(this.input.value) ? this.unit : "";
  }

  /**
   * Notes that the run on the screen was made from the typed text.
   * @param {string} text
   * @param {string} value of that run; an empty text stands for the scenario's own
   */
  accept(text, value) {
    this.inRun = value;
    if (this.input.value === text) this.reset();
  }

  /**
   * Reports why the text cannot be used, unless the learner has replaced it meanwhile.
   * @param {string} text
   * @param {unknown} error
   */
  refuse(text, error) {
    if (this.input.value === text) this.clearMistake = reportAtField(this.input, this.row, error);
  }
}
