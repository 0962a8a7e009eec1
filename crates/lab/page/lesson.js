// A lesson: the point of each step, its question, and the way from step to step.
//
// A step shows the stage, the first paragraph of its text, and at most one exhibit: the last commands, or one table. The rest
// waits under "More", and the lab's controls until the reader asks for them or changes the run.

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
 * @property {() => void} drawn the step needs other things of the page
 */

/** The tables that the page has as a view. What the others say is on the stage. @type {Record<string, string>} */
const VIEWS = { beliefs: "Beliefs", slots: "Slots" };
/** The most commands below the stage, and the most lines of output for each. */
const COMMANDS = 2, OUTPUT = 4;
/** The epoch in the words for an event. A step that does not speak of epochs leaves it out. */
const EPOCH = / (?:with config|in) epoch \d+/;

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
    /** Whether the reader has asked for all controls of the lab. */
    this.hasControls = false;
  }

  /** When the next stop is; never, if the run is there already. */
  get stop() {
    return this.isAhead ? (this.steps[this.step].t ?? Infinity) : Infinity;
  }

  /** The stage has the details that this step speaks of. @returns {import("./stage.js").Details} */
  get details() {
    const { says, question, event } = this.steps[this.step];
    const text = [says[0], ...(question?.answers ?? []).map((answer) => answer.says)].join();
    const isWanted = (/** @type {RegExp} */ words) => this.hasControls || words.test(text);
    const isAtStop = !this.isAhead && !this.hasControls;
    return {
      epochs: /config epoch/i.test(text),
      suspicions: isWanted(/FAIL\b/),
      votes: isWanted(/\bvot/),
      clients: isWanted(/client/),
      gauges: this.hasControls,
      since: isAtStop ? (this.steps[this.step - 1]?.t ?? 0) : null,
      event: isAtStop && event ? { ...event, what: /epoch/.test(text) ? event.what : event.what.replace(EPOCH, "") } : null,
    };
  }

  /** The view of the nodes that this step shows, if it has no commands to show. */
  get view() {
    const { says, shows, programs } = this.steps[this.step];
    if (this.hasControls || programs?.length) return undefined;
    return shows ? VIEWS[shows.side] : /\bnews\b/.test(says[0]) ? "News" : undefined;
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
    const { panel, step } = this;
    const { says, programs, question, t } = this.steps[step];
    panel.replaceChildren();
    panel.scrollTop = 0;
    this.drawHead();
    if (this.isAhead) add(panel, "p", { class: "ahead" }, `The next stop is at ${clock(t ?? 0)}.`);
    else drawPoint(add(panel, "p", { class: "point" }), says[0] ?? "");
    if (question && !this.isAhead) drawQuestion(panel, question, { chosen: this.answers[step], isOpen: false }, (index) => this.choose(index));
    const isOpen = question && this.answers[step] === null;
    const onward = this.isAhead ? "Go there now" : isOpen ? "Show the answer" : step + 1 === this.steps.length ? "End" : "Continue";
    addButton(add(panel, "div", { class: "way" }), onward, () => this.next(), { class: "strong", title: `${onward} (.)` });
    if (!this.isAhead) this.drawMore();
    drawCommands(byId("typed"), this.isAhead ? [] : (programs ?? []));
    this.actions.drawn();
  }

  drawHead() {
    const head = add(this.panel, "div", { class: "head" });
    addButton(head, "‹", () => this.show(this.step - 1, false), { class: "close", "aria-label": "Back", disabled: this.step === 0 });
    const title = add(head, "h2", { tabindex: -1 }, `${this.plan.scenario.name} `);
    add(title, "small", {}, `${this.step + 1} of ${this.steps.length}`);
    addButton(head, "×", this.actions.end, { class: "close", "aria-label": "End the lesson" });
  }

  drawMore() {
    const { happened, programs, says, shows, tries } = this.steps[this.step];
    const more = add(this.panel, "details", { class: "more" });
    add(more, "summary", {}, "More");
    const about = this.step ? [] : [this.plan.scenario.description ?? []].flat();
    for (const text of [...says.slice(1), ...about]) add(more, "p", {}, text);
    if (shows) addLines(more, `Table: ${shows.side}`, shows.lines);
    if (programs?.length) addLines(more, "What the programs printed", programs);
    if (happened?.length) addLines(more, "Table: what happened since the last stop", happened);
    const buttons = document.createElement("div");
    for (const command of tries ?? []) {
      const number = /^rcsim learn (\d+)$/.exec(command)?.[1];
      if (number) addButton(buttons, `Lesson ${number}`, () => this.actions.open(Number(number)));
      else add(add(more, "p", {}, "Try: "), "code", {}, command);
    }
    addButton(buttons, this.hasControls ? "Hide the controls" : "Show all controls", () => {
      this.hasControls = !this.hasControls;
      this.show(this.step, false);
    });
    buttons.className = "deeds";
    more.append(buttons);
  }
}

/**
 * A text in which no line ends inside an option or a name, such as `redis-cli --cluster`.
 * @param {HTMLElement} parent
 * @param {string} text
 */
function drawPoint(parent, text) {
  text.split(/(\S*-\S+)/).forEach((part, index) => add(parent, "span", { class: index % 2 === 1 && "whole" }, part));
}

/**
 * The last commands of a step, each with the end of its output.
 * @param {HTMLElement} parent
 * @param {string[]} lines as `rcsim learn` prints them: a command begins with its time
 */
function drawCommands(parent, lines) {
  const commands = `\n${lines.join("\n")}`.split(/\n *T\+[\d.]+s +/).slice(1);
  parent.hidden = !commands.length;
  parent.replaceChildren();
  for (const [typed, ...output] of commands.slice(-COMMANDS).map((command) => command.split("\n"))) {
    add(parent, "span", {}, `${typed.replaceAll(/\{(id|ip)-of:(\w+)\}/g, (_, what, node) => `<${what.toUpperCase()}\u00a0of\u00a0${node}>`)}\n`);
    add(parent, "b", {}, `${[...(output.length > OUTPUT ? ["  …"] : []), ...output.slice(-OUTPUT)].join("\n")}\n`);
  }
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
