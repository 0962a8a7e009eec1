// A lesson beside the run: its texts, its questions, and the way from step to step.

import { add, addButton, byId, clock } from "lab/dom.js";
import { isChanged } from "lab/plan.js";
import { SHOWN, drawQuestion } from "lab/question.js";

/** @typedef {import("./types.js").LessonStep} LessonStep */
/** @typedef {import("./types.js").Plan} Plan */

/**
 * What a lesson needs from the page.
 * @typedef {object} Actions
 * @property {(ms: number, plays: boolean) => void} goTo shows the moment of a step, or lets time run until it comes
 * @property {(number: number) => void} open opens another lesson
 * @property {() => void} end closes this one
 */

export class Lesson {
  /**
   * @param {HTMLElement} panel
   * @param {Plan} plan the run of which the texts speak
   * @param {LessonStep[]} steps
   * @param {Actions} actions
   */
  constructor(panel, plan, steps, actions) {
    this.panel = panel;
    this.plan = plan;
    this.steps = steps;
    this.actions = actions;
    this.step = 0;
    /** Whether time has still to run to the stop of this step. */
    this.isAhead = false;
    /** The answer that was chosen at each step. @type {(number | null)[]} */
    this.answers = steps.map(() => null);
  }

  /** When the next stop is; never, if the run is there already. */
  get stop() {
    return this.isAhead ? (this.steps[this.step].t ?? Infinity) : Infinity;
  }

  get speaksOfEpochs() {
    return this.steps[this.step].says.some((text) => text.includes("epoch"));
  }

  /**
   * @param {Plan} plan
   * @returns {boolean} whether the texts are true of this run
   */
  isAbout(plan) {
    return !isChanged(plan) && plan.seed === this.plan.seed;
  }

  /**
   * @param {number} step
   * @param {boolean} plays whether time runs to its stop
   */
  show(step, plays) {
    this.step = step;
    const { t } = this.steps[step];
    this.isAhead = t !== null;
    this.draw();
    if (t !== null) this.actions.goTo(t, plays);
    this.focus();
  }

  /** The run has come to the stop of this step. */
  arrive() {
    const hadFocus = this.panel.contains(document.activeElement);
    this.isAhead = false;
    this.draw();
    if (hadFocus) this.focus();
  }

  /** The stop of this step, then the answer to its question, then the next step. */
  next() {
    const { question, t } = this.steps[this.step];
    if (this.isAhead && t !== null) this.actions.goTo(t, false);
    else if (question && this.answers[this.step] === null) {
      this.answers[this.step] = SHOWN;
      this.draw();
      this.focus(".right");
    } else if (this.step + 1 < this.steps.length) this.show(this.step + 1, true);
    else this.actions.end();
  }

  /** The step before; first the answer to a question is hidden again, so that another reader can try. */
  back() {
    const { step } = this;
    if (!this.isAhead && this.steps[step].question && this.answers[step] !== null) {
      this.answers[step] = null;
      this.draw();
      this.focus();
    } else if (step > 0) this.show(step - 1, false);
  }

  /** @param {number} answer */
  choose(answer) {
    this.answers[this.step] = answer;
    const { scrollTop } = this.panel;
    this.draw();
    this.panel.scrollTop = scrollTop;
    this.focus(`[aria-describedby=reply-${answer}]`);
  }

  /** @param {string} [selector] */
  focus(selector = "h2") {
    const element = /** @type {HTMLElement | null} */ (this.panel.querySelector(selector));
    element?.focus({ preventScroll: selector === "h2" });
  }

  draw() {
    const { panel } = this;
    const { happened, programs, says, shows, question, tries, t } = this.steps[this.step];
    // The texts need the place of the table, unless they speak of it.
    byId("beliefs-panel").hidden = !this.isAhead && shows?.side !== "beliefs";
    panel.replaceChildren();
    panel.scrollTop = 0;
    const head = add(panel, "div", { class: "head" });
    const title = add(head, "h2", { tabindex: -1 }, `${this.plan.scenario.name} `);
    add(title, "small", {}, `${this.step + 1} of ${this.steps.length}`);
    addButton(head, "×", this.actions.end, { class: "close", "aria-label": "End the lesson" });
    if (this.isAhead) {
      add(panel, "p", {}, `The next stop is at ${clock(t ?? 0)}.`);
    } else {
      for (const text of says) add(panel, "p", {}, text);
      if (programs?.length) addLines(panel, "What the programs printed", programs);
      if (shows && shows.side !== "beliefs") addLines(panel, `Table: ${shows.side}`, shows.lines);
      if (question) drawQuestion(panel, question, { chosen: this.answers[this.step], isOpen: false }, (index) => this.choose(index));
      if (happened?.length) addLines(addDetails(panel, "What happened since the last stop"), "Events", happened);
      if (tries?.length) this.drawTries(tries);
    }
    const isOpen = question && this.answers[this.step] === null;
    const isLast = this.step + 1 === this.steps.length;
    const onward = this.isAhead ? "Go there now" : isOpen ? "Show the answer" : isLast ? "End" : "Continue";
    const way = add(panel, "div", { class: "way" });
    addButton(way, "Back", () => this.show(this.step - 1, false), { disabled: this.step === 0 });
    addButton(way, onward, () => this.next(), { class: "strong", title: `${onward} (.)` });
  }

  /** @param {string[]} tries */
  drawTries(tries) {
    const more = addDetails(this.panel, "Try");
    for (const command of tries) {
      const number = /^rcsim learn (\d+)$/.exec(command)?.[1];
      if (number) addButton(more, `Lesson ${number}`, () => this.actions.open(Number(number)));
      else add(add(more, "p"), "code", {}, command);
    }
  }
}

/**
 * @param {Element} parent
 * @param {string} title
 */
function addDetails(parent, title) {
  const details = add(parent, "details");
  add(details, "summary", {}, title);
  return details;
}

/**
 * Lines whose columns stand below each other.
 * @param {Element} parent
 * @param {string} label
 * @param {string[]} lines
 */
function addLines(parent, label, lines) {
  add(parent, "pre", { tabindex: 0, role: "region", "aria-label": label }, lines.join("\n"));
}
