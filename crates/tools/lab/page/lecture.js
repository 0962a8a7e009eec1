// Lecture mode: large type, and one key that goes on. It stops before each election is decided, so that a class can say who
// wins, and then shows it. In a lesson the questions of the lesson are asked instead.

import { add, addButton, byId } from "lab/dom.js";
import { secondPress } from "lab/keys.js";
import { timeOf } from "lab/play.js";
import { drawQuestion, SHOWN } from "lab/question.js";

/** @typedef {import("./screen.js").Screen} Screen */
/** @typedef {import("./types.js").Run} Run */

/** How long the candidates are seen to wait before the question is asked, in virtual ms. */
const LOOK = 50;

/**
 * A question that an election answers.
 * @typedef {object} Prediction
 * @property {number} ms when it is asked
 * @property {number} requested when the vote requests are on their way, and no master has answered yet
 * @property {number} answered when the answer is known
 * @property {string} why
 * @property {import("./question.js").Quiz} quiz
 */

/**
 * @param {Run} run
 * @returns {Prediction[]}
 */
export function predictionsOf(run) {
  return run.elections.map(({ from, to, winner, candidates, master, why }) => {
    const first = Math.min(...candidates.map((it) => it.asked ?? it.due));
    const answers = candidates.map(({ place }) => ({ says: run.nodes[place], right: place === winner, reply: place === winner ? why : "" }));
    answers.push({ says: "None of them", right: winner === null, reply: winner === null ? why : "" });
    const firstVote = Math.min(to, ...candidates.flatMap((it) => it.granted.map(([at]) => at)));
    const ms = Math.max(from, Math.min(from + LOOK, first - 1));
    const requested = Math.max(ms, ...candidates.flatMap(({ asked }) => (asked !== null && asked < firstVote ? [asked] : [])));
    return { ms, requested, answered: to, why, quiz: { asks: `Who will replace ${master ?? "the master"}?`, answers } };
  });
}

export class Lecture {
  /** @param {Screen} screen */
  constructor(screen) {
    this.screen = screen;
    this.isOn = false;
    /** @type {Run | null} */
    this.run = null;
    /** @type {Prediction[]} */
    this.predictions = [];
    /** What the class said, by prediction. @type {Map<Prediction, number>} */
    this.chosen = new Map();
    this.drawn = "";
    byId("lecture").addEventListener("click", () => this.turn(!this.isOn));
  }

  /** @param {boolean} isOn */
  turn(isOn) {
    this.isOn = isOn;
    document.documentElement.classList.toggle("lecture", isOn);
    byId("lecture").setAttribute("aria-pressed", String(isOn));
    this.screen.resize();
    this.screen.draw();
  }

  /** Where time stops next: at a question, or at its answer. An exercise also stops in between, where a class can interfere. */
  get stop() {
    if (!this.isOn || this.screen.branches.lesson) return Infinity;
    const { ms } = this.screen.time;
    const isExercise = Boolean(this.screen.stage?.plan.scenario.exercise);
    const stops = this.predictions.flatMap((it) => (isExercise ? [it.ms, it.requested, it.answered] : [it.ms, it.answered]));
    return Math.min(...stops.filter((stop) => stop > ms + 1e-3), Infinity);
  }

  /** The prediction of this moment: it waits for its answer, or has just got it. */
  get now() {
    const { ms } = this.screen.time;
    return this.predictions.findLast((it) => it.ms <= ms + 1e-3 && ms <= it.answered + 3000);
  }

  /** The key that goes on. It shows an answer only at its second press, unless the class has voted. */
  pressOn() {
    const { time, branches, contrast } = this.screen;
    if (branches.lesson) return branches.lesson.pressOn();
    const { stop, now } = this;
    const revealsAnswer = now && !contrast && stop === now.answered && !this.chosen.has(now) && !time.isApproaching;
    if (!revealsAnswer || secondPress.allows("show the answer")) this.next();
  }

  /** To the next event, the next question or its answer. A second time, at once. */
  next() {
    const { time } = this.screen;
    if (time.isApproaching) return time.arrive();
    const { stop, now } = this;
    const line = time.player.lines[time.player.line + 1];
    const isOpen = now && time.ms < now.answered - 1e-3;
    if (!isOpen && line && timeOf(line) <= stop) time.approachLine(time.player.line + 1);
    else time.approach(Math.min(stop, time.player.end));
  }

  back() {
    const { time, branches } = this.screen;
    if (branches.lesson) branches.lesson.back();
    else time.step(-1);
  }

  draw() {
    const { stage, time, contrast, branches } = this.screen;
    if (this.run !== stage.run) {
      this.run = stage.run;
      this.predictions = predictionsOf(stage.run);
      this.chosen.clear();
    }
    const now = this.isOn && !contrast && !branches.lesson ? this.now : undefined;
    const panel = byId("prediction-panel");
    panel.hidden = !now;
    document.body.classList.toggle("predicts", Boolean(now));
    const isOpen = Boolean(now && time.ms < now.answered - 1e-3);
    const chosen = now ? (this.chosen.get(now) ?? null) : null;
    const isAnswerNext = isOpen && this.stop === now?.answered;
    const key = now ? `${stage.run.fingerprint} ${this.predictions.indexOf(now)} ${isOpen} ${isAnswerNext} ${chosen}` : "";
    if (key !== this.drawn) secondPress.forget();
    if (key === this.drawn || !now) return void (this.drawn = key);
    this.drawn = key;
    panel.replaceChildren();
    drawQuestion(panel, now.quiz, { chosen: isOpen ? chosen : SHOWN, isOpen }, (index) => {
      this.chosen.set(now, index);
      this.draw();
    });
    if (!isOpen && chosen !== null) add(panel, "p", {}, now.quiz.answers[chosen].right ? "You were right." : `You said: ${now.quiz.answers[chosen].says}.`);
    addButton(add(panel, "div", { class: "way" }), isAnswerNext ? "Show the answer" : "Continue", () => this.next(), { class: "strong", title: "(.)" });
  }
}
