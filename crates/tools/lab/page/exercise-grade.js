// The judgement in an exercise: the grade on all its seeds, and the goals of the seed on the screen.

import { add, addButton } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { drawGoals } from "lab/goals.js";
import { answerOf, isChanged } from "lab/plan.js";
import { markFinished } from "lab/progress.js";

/** @typedef {import("./types.js").Grade} Grade */
/** @typedef {import("./stage.js").Stage} Stage */

export class ExerciseGrade {
  /**
   * @param {HTMLElement} parent
   * @param {(seed: string) => void} showSeed
   * @param {{ title: string, open: () => void } | undefined} sequel the exercise that follows in the course
   */
  constructor(parent, showSeed, sequel) {
    this.line = add(parent, "div", { id: "grade", role: "status" });
    this.goals = add(parent, "div");
    this.showSeed = showSeed;
    this.sequel = sequel;
    /** What the line is about: an answer without its seed, or the reason why nothing is judged. */
    this.subject = "";
    /** The grade of that answer, once the engine has sent it. @type {Grade | undefined} */
    this.grade = undefined;
    /** @type {Stage | undefined} */
    this.stage = undefined;
  }

  /** Takes the grade away, because the learner has typed a value that it is not about. @param {string} why */
  withdraw(why) {
    if (why !== this.subject) this.begin(why, why);
  }

  /** Judges the run of a stage. Another seed of the same answer keeps the buttons, and so the focus. @param {Stage} stage */
  judge(stage) {
    this.stage = stage;
    const subject = JSON.stringify({ ...answerOf(stage.plan), seed: null });
    if (subject !== this.subject) void this.fetchGrade(stage.plan, this.begin(subject, "Grading …"));
    this.drawSeed();
  }

  /**
   * Empties the line, and returns the element with its new text.
   * @param {string} subject
   * @param {string} text
   */
  begin(subject, text) {
    this.subject = subject;
    this.grade = undefined;
    this.line.replaceChildren();
    return add(this.line, "b", {}, text);
  }

  /**
   * @param {import("./types.js").Plan} plan
   * @param {HTMLElement} words it leaves the page if the grade is outdated before it arrives
   */
  async fetchGrade(plan, words) {
    try {
      /** @type {Grade} */
      const grade = await ask({ ask: "grade", answer: answerOf(plan) });
      if (!words.isConnected) return;
      if (grade.solved && !isChanged(plan)) {
        words.textContent = "The goals are met without any change. If this file is an answer, open its exercise, and then choose Open an answer.";
        return;
      }
      this.grade = grade;
      words.className = grade.solved ? "good" : "bad";
      words.textContent = grade.refused ? `✗ Refused: ${grade.refused}.` : grade.solved ? "✓ Solved. Seeds:" : "✗ Not solved. Seeds:";
      for (const { seed, goals } of grade.seeds) {
        const isMet = goals.every((goal) => goal.met);
        const attributes = { "data-seed": seed, "aria-label": `Seed ${seed}: ${isMet ? "all goals met" : "a goal missed"}` };
        addButton(this.line, `${seed}${isMet ? "✓" : "✗"}`, () => this.showSeed(seed), attributes);
      }
      if (grade.solved) markFinished(plan.from);
      if (grade.solved && this.sequel) addButton(this.line, `Next: ${this.sequel.title}`, this.sequel.open, { class: "onward" });
      this.drawSeed();
    } catch (error) {
      words.textContent = `Not graded: ${error instanceof Error ? error.message : error}`;
    }
  }

  drawSeed() {
    if (!this.stage) return;
    const { plan, run } = this.stage;
    for (const button of this.line.querySelectorAll("[data-seed]")) button.setAttribute("aria-pressed", String(button.getAttribute("data-seed") === plan.seed));
    this.goals.replaceChildren();
    drawGoals(this.goals, this.grade?.seeds.find(({ seed }) => seed === plan.seed)?.goals ?? run.goals);
  }
}
