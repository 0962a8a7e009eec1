// A lesson: the point of each step, its question, and the way from step to step.
//
// A lesson opens with its description. A step shows the stage, its text, and at most one exhibit: the last commands, or one
// table. The rest waits under "More", and the lab's controls until the reader asks for them or changes the run.

import { add, addButton, byId, clock } from "lab/dom.js";
import { explanationsFor } from "lab/glossary.js";
import { secondPress } from "lab/keys.js";
import { hiddenHeight, scrollBack, scrollOn } from "lab/lesson-scrolling.js";
import { addLines, drawCommands, drawGossip } from "lab/lesson-exhibits.js";
import { isChanged } from "lab/plan.js";
import { answersIn, keepAnswers, markFinished } from "lab/progress.js";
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
const VIEWS = { beliefs: "Beliefs", slots: "Slots", epochs: "Epochs" };
/** The epoch in the words for an event. A step that does not speak of epochs leaves it out. */
const EPOCH = / (?:with config|in) epoch \d+/;
/** The moment beside the introduction, in ms. At 0, nodes that start with the run would look dead. */
const STARTED = 10;
/** Two moments that differ by less than this are the same, in ms: a link has rounded its time. */
const SAME_MOMENT = 0.002;
/** How to read the stage. */
const PICTURE = "In the picture, a filled circle is a master. An empty circle is a replica, with a line to its master.";
/** A click this soon after an animation has ended was meant to skip it, in real ms. */
const REACTION = 700;

export class Lesson {
  /**
   * @param {HTMLElement} panel
   * @param {Plan} plan the run of which the texts speak
   * @param {{ steps: LessonStep[], marks: string }} content `marks` explains the marks in the lines of events
   * @param {Actions} actions
   */
  constructor(panel, plan, { steps, marks }, actions) {
    this.panel = panel;
    this.plan = plan;
    this.steps = steps;
    this.marks = marks;
    this.actions = actions;
    this.step = 0;
    /** Whether the introduction waits for the reader to start. It has no number, because links count the steps. */
    this.isAtIntroduction = false;
    /** Whether time has still to run to the stop of this step. */
    this.isAhead = false;
    /** The answer that was chosen at each step. @type {(number | null)[]} */
    this.answers = steps.map((_, step) => answersIn(plan)[step] ?? null);
    /** Whether the reader has asked for all controls of the lab. */
    this.hasControls = false;
    /** Whether "More" is open. It stays so from step to step. */
    this.hasMore = false;
    /** Whether the reader has moved the picture away from the moment that the text describes. */
    this.isAway = false;
    /** The real time at which an animation has reached this step by itself. */
    this.arrivedAt = -Infinity;
    /** The button that goes on. @type {HTMLElement | null} */
    this.onward = null;
    this.endWatch = new IntersectionObserver(() => this.drawOnward());
  }

  /**
   * The step of a link. Steps may have been added since it was made, so its moment counts for more than its number.
   * @param {number} step
   * @param {number} ms
   */
  stepOfLink(step, ms) {
    const isThere = (/** @type {LessonStep | undefined} */ it) => Math.abs((it?.t ?? Infinity) - ms) < SAME_MOMENT;
    const found = isThere(this.steps[step]) ? step : this.steps.findIndex(isThere);
    return found >= 0 ? found : Math.min(step, this.steps.length - 1);
  }

  /**
   * Follows the moment of the picture, which the lab's controls, an explanation or a link can change.
   * @param {number} ms
   */
  follow(ms) {
    const { t } = this.steps[this.step];
    const isAway = !this.isAhead && t !== null && Math.abs(ms - t) >= SAME_MOMENT;
    if (isAway === this.isAway) return;
    this.isAway = isAway;
    this.draw();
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
    const isAtStop = this.isAtStop && !this.hasControls;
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

  /** Whether the picture and the text show this step. */
  get isAtStop() {
    return !this.isAhead && !this.isAway;
  }

  /** Whether nothing is left to show. */
  get isOver() {
    return this.isAtStop && !this.isUnsolved && this.step + 1 === this.steps.length;
  }

  /** Shows the introduction, or the first step of a lesson that has none. */
  begin() {
    if (!this.introduction.length) return this.show(0, true);
    this.step = 0;
    this.isAtIntroduction = true;
    this.isAway = false;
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
    this.isAway = false;
    this.draw();
    // In a narrow window the page scrolls, instead of the panel.
    scrollTo(0, 0);
    if (t !== null) this.goTo(t, plays);
    this.focus();
  }

  /** @param {number} ms @param {boolean} plays */
  goTo(ms, plays) {
    this.actions.goTo(ms, plays);
    // An arrival within this call surprises nobody.
    this.arrivedAt = -Infinity;
  }

  /** The run has come to the stop of this step. */
  arrive() {
    const hadFocus = this.panel.contains(document.activeElement);
    this.isAhead = false;
    this.arrivedAt = performance.now();
    this.draw();
    if (hadFocus) this.focus();
  }

  /** The key that goes on. It first scrolls to the end of the step, and needs a second press to show an answer or to leave. */
  pressOn() {
    if ((this.isAtStop || this.isAtIntroduction) && scrollOn(this.panel)) return;
    if (this.isAtStop && this.isUnsolved && !secondPress.allows("show the answer")) return;
    if (this.isOver && !secondPress.allows("leave this lesson")) return;
    this.next();
  }

  /** @returns {boolean} whether the text had been scrolled */
  scrollBack() {
    return scrollBack(this.panel);
  }

  /** The button that goes on. It shows no answer to a question that is out of sight. */
  clickOn() {
    if (performance.now() - this.arrivedAt < REACTION) return;
    if (this.isAtStop && this.isUnsolved && scrollOn(this.panel, Infinity)) return;
    this.next();
  }

  /** The stop of this step, then the answer to its question, then the next step, and at last the next lesson. */
  next() {
    const { t } = this.steps[this.step];
    if (this.isAtIntroduction) this.show(0, true);
    else if ((this.isAhead || this.isAway) && t !== null) this.goTo(t, false);
    else if (this.isUnsolved) {
      this.note(SHOWN);
      this.focus(".right");
    } else if (this.step + 1 < this.steps.length) this.show(this.step + 1, true);
    else if (this.actions.sequel) this.actions.sequel.open();
    else this.actions.end();
  }

  /** The step before; first the answer to a question is hidden again, so that another reader can try. */
  back() {
    const { step } = this;
    if (!this.isAhead && this.steps[step].question && this.answers[step] !== null) {
      this.note(null);
      this.focus();
    } else this.showPrevious();
  }

  showPrevious() {
    if (this.step > 0) this.show(this.step - 1, false);
    else if (this.introduction.length) this.begin();
  }

  /** @param {number} answer */
  choose(answer) {
    this.note(answer);
    this.focus(`[aria-describedby=reply-${answer}]`);
  }

  /** Draws the step with another answer, where the reader has scrolled to. @param {number | null} answer */
  note(answer) {
    this.answers[this.step] = answer;
    keepAnswers(this.plan, this.answers);
    const { scrollTop } = this.panel;
    const { scrollY } = window;
    this.draw();
    this.panel.scrollTop = scrollTop;
    scrollTo(0, scrollY);
  }

  /** @param {string} [selector] */
  focus(selector = "h2") {
    const element = /** @type {HTMLElement | null} */ (this.panel.querySelector(selector));
    element?.focus({ preventScroll: true });
    // An answer comes into view together with its reply.
    element?.closest("li")?.scrollIntoView({ block: "nearest" });
  }

  draw() {
    const { panel, step } = this;
    const { message, programs, question } = this.steps[step];
    secondPress.forget();
    panel.replaceChildren();
    panel.scrollTop = 0;
    this.drawHead();
    panel.classList.toggle("away", this.isAway);
    this.drawText();
    if (message && !this.isAhead) drawGossip(panel, message);
    if (question && !this.isAhead) drawQuestion(panel, question, { chosen: this.answers[step], isOpen: false }, (index) => this.choose(index));
    this.drawWay();
    if (!this.isAhead) this.drawMore();
    drawCommands(byId("typed"), this.isAhead ? [] : (programs ?? []));
    this.actions.drawn();
  }

  drawText() {
    const { panel } = this;
    if (this.isAway) add(panel, "p", { class: "elsewhere warn", role: "status" }, `The picture shows another moment. This text describes the cluster at ${clock(this.steps[this.step].t ?? 0)}.`);
    if (!this.isAhead) {
      const [point = "", ...details] = this.steps[this.step].says;
      drawPoint(add(panel, "p", { class: "point" }), point);
      for (const text of details) drawPoint(add(panel, "p", { class: "detail" }), text);
      return;
    }
    for (const text of this.step === 0 ? this.introduction : []) drawPoint(add(panel, "p", { class: "introduction" }), text);
    add(panel, "p", { class: "ahead" }, this.isAtIntroduction ? PICTURE : "The cluster is running. The lesson continues in a moment.");
  }

  /** The button that leads on, and at the end of a lesson of the course also one that stays in the lab. */
  drawWay() {
    const { sequel, end } = this.actions;
    const { isOver } = this;
    const way = add(this.panel, "div", { class: "way" });
    this.onward = addButton(way, this.onwardWords(false), () => this.clickOn(), { class: "strong", title: "Key: →" });
    if (isOver && sequel) addButton(way, "End", end);
    if (isOver) markFinished(this.plan.from);
    this.endWatch.disconnect();
    this.endWatch.observe(add(this.panel, "div", { class: "end" }));
  }

  /** Says whether the step continues out of sight, which changes as the reader scrolls. */
  drawOnward() {
    // The panel may show another lesson by now.
    if (!this.onward?.isConnected) return;
    const continues = hiddenHeight(this.panel) > 0;
    this.panel.classList.toggle("continues", continues);
    this.onward.textContent = this.onwardWords(continues);
  }

  /** @param {boolean} continues whether the end of the step is out of sight */
  onwardWords(continues) {
    const { sequel } = this.actions;
    if (this.isAtIntroduction) return "Start";
    if (this.isAhead) return "Skip ahead";
    if (this.isAway) return "Return to this step";
    if (this.isUnsolved) return continues ? "Go to the question" : "Show the answer";
    if (this.isOver) return sequel ? `Next: ${sequel.title}` : "End";
    return "Continue";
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
    const more = add(this.panel, "details", { class: "more", open: this.hasMore });
    more.addEventListener("toggle", () => (this.hasMore = more.hasAttribute("open")));
    add(more, "summary", {}, "More");
    // The style sheet shows these instead of the step's own where a lecture's large type leaves no room for them.
    for (const text of says.slice(1)) add(more, "p", { class: "detail" }, text);
    if (shows) {
      add(more, "p", {}, shows.legend);
      addLines(more, `Table: ${shows.side}`, shows.lines);
    }
    if (programs?.length) addLines(more, "What the programs printed", programs);
    if (happened?.length) {
      add(more, "p", {}, this.marks);
      addLines(more, "Table: what happened since the last stop", happened);
    }
    const words = explanationsFor([...says, ...(happened ?? [])].join("\n"));
    if (words.length) add(more, "h3", {}, "What the words mean");
    for (const text of words) add(more, "p", {}, text);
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
