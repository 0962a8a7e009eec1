// The judgement in an exercise: the grade on all its seeds, and the goals of one of them. The lessons never speak of seeds,
// so the page numbers the runs instead.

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
      words.textContent = gradeInWords(grade);
      for (const [index, run] of grade.seeds.entries()) {
        const attributes = { "data-seed": run.seed, "aria-label": `Run ${index + 1}: ${isMet(run) ? "all goals met" : "a goal missed"}` };
        addButton(this.line, `${index + 1}${isMet(run) ? "✓" : "✗"}`, () => this.showSeed(run.seed), attributes);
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
    const runs = this.grade?.seeds ?? [];
    const shown = runs.find(({ seed }) => seed === plan.seed) ?? run;
    const failed = runs.find((it) => !isMet(it));
    if (!failed || !isMet(shown)) return drawGoals(this.goals, shown.goals);
    // The picture stays with its run, because the learner may be about to drop a second message there.
    const number = runs.indexOf(failed) + 1;
    const head = add(this.goals, "p", {}, `The run in the picture meets every goal, but run ${number} does not: `);
    addButton(head, `Show run ${number}`, () => this.showSeed(failed.seed));
    drawGoals(this.goals, failed.goals);
  }
}

/** @param {{ goals: import("./types.js").Goal[] }} run */
function isMet({ goals }) {
  return goals.every((goal) => goal.met);
}

/** @param {Grade} grade */
function gradeInWords({ refused, solved, seeds }) {
  if (refused) return `✗ Refused: ${refused}.`;
  if (seeds.length === 1) return solved ? "✓ Solved:" : "✗ Not solved:";
  const runs = `${seeds.length} runs with different random delays:`;
  return solved ? `✓ Solved in all ${runs}` : `✗ Not solved in ${seeds.filter((run) => !isMet(run)).length} of ${runs}`;
}
