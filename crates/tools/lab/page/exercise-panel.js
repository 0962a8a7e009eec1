// The panel of an exercise: its task, what the learner may change, and the answer's file. It is built once for each
// exercise, because a new result must not disturb a learner who is typing or reading the hint.

import { add, addButton, byId, counted } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { ExerciseField } from "lab/exercise-field.js";
import { ExerciseGrade } from "lab/exercise-grade.js";
import { report } from "lab/notice.js";
import { allows, answerOf, changeSetting, restoredPlan, scenarioOf } from "lab/plan.js";
import { runOf } from "lab/runs.js";
import { saveJson } from "lab/share.js";

/** @typedef {import("./types.js").Plan} Plan */

/** @type {Record<string, string>} */
const ACTIONS = { drop: "drop a message", delay: "delay a message", crash: "crash a node", pause: "pause a node", partition: "partition the network", failover: "start a manual failover" };

export class ExercisePanel {
  /**
   * @param {import("./changes.js").Changes} changes
   * @param {import("./course.js").Course} course
   */
  constructor(changes, course) {
    this.changes = changes;
    this.course = course;
    /** By setting: the unit of a bare number. @type {Record<string, string>} */
    this.units = {};
    this.screen = changes.screen;
    /** The exercise for which the panel was built. */
    this.task = "";
    /** @type {ExerciseField[]} */
    this.fields = [];
    /** @type {ExerciseGrade | undefined} */
    this.grade = undefined;
    /** Typed values run one after the other, because a refusal takes back the latest change of the branch. */
    this.queue = Promise.resolve();
  }

  /** Shows the exercise of the run on the screen, if it has one. */
  draw() {
    const { stage } = this.screen;
    if (taskOf(stage.plan) !== this.task) this.build(stage.plan);
    for (const field of this.fields) field.follow(settingOf(stage.plan, field.name));
    const ahead = this.fields.filter((field) => field.isAhead);
    document.body.classList.toggle("unjudged", ahead.length > 0);
    if (!ahead.length) this.grade?.judge(stage);
    else if (ahead.some((field) => field.isRefused)) this.grade?.withdraw("Not graded: correct the marked value.");
    else if (ahead.some((field) => !field.waiting)) this.grade?.withdraw("Press Enter to grade the new value.");
    else this.grade?.withdraw("Grading …");
  }

  /** @param {Plan} plan */
  build(plan) {
    const { exercise, name, description } = plan.scenario;
    const panel = byId("exercise-panel");
    this.task = taskOf(plan);
    this.fields = [];
    this.grade = undefined;
    panel.replaceChildren();
    panel.hidden = !exercise;
    document.body.classList.toggle("solves", Boolean(exercise));
    if (!exercise) return;
    add(panel, "h2", {}, name);
    for (const text of [description ?? []].flat()) add(panel, "p", {}, text);
    this.grade = new ExerciseGrade(panel, (seed) => void this.changes.change((it) => (it.seed = seed), () => this.screen.show(false)), this.course.sequelOf(plan));
    const actions = (exercise.actions ?? []).map((/** @type {string} */ it) => ACTIONS[it]).join(", or ");
    if (actions) add(panel, "p", {}, `You may ${actions}${exercise["most-actions"] ? `: at most ${counted(exercise["most-actions"], "action")}` : ""}.`);
    if (allows(plan, "drop") || allows(plan, "delay")) add(panel, "p", {}, "Go to an event, press Next message, and click a message in the list.");
    if (exercise.settings) add(panel, "p", {}, "You may change:");
    for (const setting of exercise.settings ?? []) this.addField(panel, setting);
    const last = add(panel, "div", { class: "deeds" });
    const save = addButton(last, "Save my answer", () => saveJson("answer.json", this.answer()));
    // Pressing it applies a typed value, whose grade or error can move the button from under the pointer.
    save.addEventListener("pointerdown", (event) => save.setPointerCapture(event.pointerId));
    this.offerToOpen(last);
    if (exercise.hint) {
      const hint = add(last, "details");
      add(hint, "summary", {}, "Hint");
      add(hint, "p", {}, exercise.hint);
    }
  }

  /**
   * @param {HTMLElement} parent
   * @param {string} name
   */
  addField(parent, name) {
    const field = new ExerciseField(parent, name, this.units[name] ?? "");
    this.fields.push(field);
    field.input.addEventListener("input", () => {
      field.clearMistake();
      this.draw();
    });
    const submit = () => {
      if (!field.isAhead || field.isRefused) return;
      const text = field.input.value;
      field.waiting += 1;
      this.queue = this.queue.then(() => this.apply(field, text)).catch(report);
      this.draw();
    };
    // The event `change` would miss a refused text that the learner edits and then restores.
    field.input.addEventListener("blur", submit);
    field.input.addEventListener("keydown", (event) => event.key === "Enter" && submit());
  }

  /**
   * Makes the run with a typed value, unless another exercise has been opened since.
   * @param {ExerciseField} field
   * @param {string} text
   */
  async apply(field, text) {
    const { branches } = this.changes;
    const isNew = text !== field.inRun && this.fields.includes(field) && taskOf(branches.now.plan) === this.task;
    const isMade = isNew && (await this.changes.set(field.name, text.trim(), (error) => field.refuse(text, error)));
    if (isMade) field.accept(text, settingOf(branches.now.plan, field.name));
    field.waiting -= 1;
    this.draw();
  }

  /** The answer with the values that the fields show, whether or not they have run. */
  answer() {
    // The branch is ahead of the screen while the run of a change is being made.
    const latest = this.changes.branches.now.plan;
    const plan = structuredClone(taskOf(latest) === this.task ? latest : this.screen.stage.plan);
    for (const { isAhead, name, input } of this.fields) {
      if (isAhead) changeSetting(plan, name, input.value.trim());
    }
    return answerOf(plan);
  }

  /** @param {HTMLElement} parent */
  offerToOpen(parent) {
    const input = /** @type {HTMLInputElement} */ (add(parent, "input", { type: "file", id: "answer-file" }));
    input.hidden = true;
    const open = async () => {
      const text = await input.files?.[0]?.text();
      input.value = "";
      if (text === undefined) return;
      await this.queue;
      const opened = restoredPlan(await ask({ ask: "open-answer", text, answer: answerOf(this.screen.stage.plan) }));
      // An answer that cannot run must not replace the branch.
      await runOf(opened);
      this.changes.branches.open(opened);
      this.fields.forEach((field) => field.reset());
      await this.screen.show(false);
    };
    input.addEventListener("change", () => void open().catch(report));
    addButton(parent, "Open an answer", () => input.click());
  }
}

/** The exercise of a plan as a text, without the learner's changes; empty if it has none. @param {Plan} plan */
function taskOf({ scenario }) {
  return scenario.exercise ? JSON.stringify(scenario) : "";
}

/**
 * @param {Plan} plan
 * @param {string} name
 */
function settingOf(plan, name) {
  return String(scenarioOf(plan).cluster?.settings?.[name] ?? "");
}
