// A lesson: the point of each step, its question, and the way from step to step.
//
// A lesson opens with its description. A step shows the stage, its text, and at most one exhibit: the last commands, or one
// table. The rest waits under "More", and the lab's controls until the reader asks for them or changes the run.

import { add, addButton, byId } from "lab/dom.js";
import { isChanged } from "lab/plan.js";
import { SHOWN, drawQuestion } from "lab/question.js";

/** @typedef {import("./types.js").LessonStep} LessonStep */
/** @typedef {import("./types.js").Plan} Plan */

/**
 * What a lesson needs from the page.
 * @typedef {object} Actions
 * @property {(ms: number, plays: boolean) => void} goTo shows the moment of a step, or lets time run until it comes
 * @property {(number: number) => void} open opens another lesson
 * @property {{ title: string, open: () => void } | undefined} sequel what follows this lesson in the course
 * @property {() => void} end closes this one
 * @property {() => void} drawn the step needs other things of the page
 */

/** The tables that the page has as a view. What the others say is on the stage. @type {Record<string, string>} */
const VIEWS = { beliefs: "Beliefs", slots: "Slots" };
/** The most commands below the stage, and the most lines of output for each. */
const COMMANDS = 2, OUTPUT = 4;
/** The epoch in the words for an event. A step that does not speak of epochs leaves it out. */
const EPOCH = / (?:with config|in) epoch \d+/;
/** The moment beside the introduction, in ms. At 0, nodes that start with the run would look dead. */
const STARTED = 10;
/** The start of a line that was typed into an open redis-cli. */
const PROMPT = /^\s*\S+:\d+> /;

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
    /** Whether the introduction waits for the reader to start. It has no number, because links count the steps. */
    this.isAtIntroduction = false;
    /** Whether time has still to run to the stop of this step. */
    this.isAhead = false;
    /** The answer that was chosen at each step. @type {(number | null)[]} */
    this.answers = steps.map(() => null);
    /** Whether the reader has asked for all controls of the lab. */
    this.hasControls = false;
  }

  /** When the next stop is; never, if the run is there already. */
  get stop() {
    return this.isAhead && !this.isAtIntroduction ? (this.steps[this.step].t ?? Infinity) : Infinity;
  }

  /** The stage has the details that this step speaks of. @returns {import("./stage.js").Details} */
  get details() {
    const { says, question, event } = this.steps[this.step];
    const text = [says[0], ...(question?.answers ?? []).map((answer) => answer.says)].join();
    const isWanted = (/** @type {RegExp} */ words) => this.hasControls || words.test(text);
    const isAtStop = !this.isAhead && !this.hasControls;
    return {
      epochs: /config epoch/i.test(text),
      currentEpochs: /(?<!config )epoch/i.test(says.join()),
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
    if (this.hasControls || this.isAtIntroduction || programs?.length) return undefined;
    return shows ? VIEWS[shows.side] : /\bnews\b/.test(says[0]) ? "News" : undefined;
  }

  /**
   * @param {Plan} plan
   * @returns {boolean} whether the texts are true of this run
   */
  isAbout(plan) {
    return !isChanged(plan) && plan.seed === this.plan.seed;
  }

  /** The paragraphs that say what the lesson is about. @returns {string[]} */
  get introduction() {
    return [this.plan.scenario.description ?? []].flat().flatMap((text) => text.split("\n")).filter(Boolean);
  }

  /** Whether this step has a question whose right answer is not on the screen yet. */
  get isUnsolved() {
    const { question } = this.steps[this.step];
    const answer = this.answers[this.step];
    return Boolean(question) && answer !== SHOWN && !question?.answers[answer ?? -1]?.right;
  }

  /** Shows the introduction, or the first step of a lesson that has none. */
  begin() {
    if (!this.introduction.length) return this.show(0, true);
    this.step = 0;
    this.isAtIntroduction = true;
    this.isAhead = true;
    this.draw();
    this.actions.goTo(Math.min(STARTED, this.steps[0].t ?? 0), false);
    this.focus();
  }

  /**
   * @param {number} step
   * @param {boolean} plays whether time runs to its stop
   */
  show(step, plays) {
    this.step = step;
    this.isAtIntroduction = false;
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

  /** The stop of this step, then the answer to its question, then the next step, and at last the next lesson. */
  next() {
    const { t } = this.steps[this.step];
    if (this.isAtIntroduction) this.show(0, true);
    else if (this.isAhead && t !== null) this.actions.goTo(t, false);
    else if (this.isUnsolved) {
      this.answers[this.step] = SHOWN;
      this.draw();
      this.focus(".right");
    } else if (this.step + 1 < this.steps.length) this.show(this.step + 1, true);
    else if (this.actions.sequel) this.actions.sequel.open();
    else this.actions.end();
  }

  /** The step before; first the answer to a question is hidden again, so that another reader can try. */
  back() {
    const { step } = this;
    if (!this.isAhead && this.steps[step].question && this.answers[step] !== null) {
      this.answers[step] = null;
      this.draw();
      this.focus();
    } else this.showPrevious();
  }

  showPrevious() {
    if (this.step > 0) this.show(this.step - 1, false);
    else if (this.introduction.length) this.begin();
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
    const { programs, question } = this.steps[step];
    panel.replaceChildren();
    panel.scrollTop = 0;
    this.drawHead();
    this.drawText();
    if (question && !this.isAhead) drawQuestion(panel, question, { chosen: this.answers[step], isOpen: false }, (index) => this.choose(index));
    this.drawWay();
    if (!this.isAhead) this.drawMore();
    drawCommands(byId("typed"), this.isAhead ? [] : (programs ?? []));
    this.actions.drawn();
  }

  drawText() {
    const { panel } = this;
    if (!this.isAhead) {
      const [point = "", ...details] = this.steps[this.step].says;
      drawPoint(add(panel, "p", { class: "point" }), point);
      for (const text of details) drawPoint(add(panel, "p", { class: "detail" }), text);
      return;
    }
    for (const text of this.step === 0 ? this.introduction : []) drawPoint(add(panel, "p", { class: "introduction" }), text);
    if (!this.isAtIntroduction) add(panel, "p", { class: "ahead" }, "The cluster is running. The lesson continues in a moment.");
  }

  /** The button that leads on, and at the end of a lesson of the course also one that stays in the lab. */
  drawWay() {
    const { sequel, end } = this.actions;
    const isOver = !this.isAhead && !this.isUnsolved && this.step + 1 === this.steps.length;
    let onward = "Continue";
    if (this.isAtIntroduction) onward = "Start";
    else if (this.isAhead) onward = "Skip ahead";
    else if (this.isUnsolved) onward = "Show the answer";
    else if (isOver) onward = sequel ? `Next: ${sequel.title}` : "End";
    const way = add(this.panel, "div", { class: "way" });
    addButton(way, onward, () => this.next(), { class: "strong", title: `${onward} (.)` });
    if (isOver && sequel) addButton(way, "End", end);
  }

  drawHead() {
    const head = add(this.panel, "div", { class: "head" });
    const isFirst = this.isAtIntroduction || (this.step === 0 && !this.introduction.length);
    addButton(head, "‹", () => this.showPrevious(), { class: "close", "aria-label": "Back", disabled: isFirst });
    const title = add(head, "h2", { tabindex: -1 }, `${this.plan.scenario.name} `);
    if (!this.isAtIntroduction) add(title, "small", {}, `${this.step + 1} of ${this.steps.length}`);
    addButton(head, "×", this.actions.end, { class: "close", "aria-label": "End the lesson" });
  }

  drawMore() {
    const { happened, programs, says, shows, tries } = this.steps[this.step];
    const more = add(this.panel, "details", { class: "more" });
    add(more, "summary", {}, "More");
    // The style sheet shows these instead of the step's own where a phone or large type leaves no room for them.
    for (const text of says.slice(1)) add(more, "p", { class: "detail" }, text);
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
    // In a session, each reply needs the command above it.
    const isCut = output.length > OUTPUT && !output.some((line) => PROMPT.test(line));
    for (const line of isCut ? ["  …", ...output.slice(-OUTPUT)] : output) add(parent, PROMPT.test(line) ? "span" : "b", {}, `${line}\n`);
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
