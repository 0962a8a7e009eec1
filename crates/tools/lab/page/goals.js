// The goals of a run. For an exercise also its task, what the learner may change, and the grade on all its seeds.

import { add, addButton, byId, counted } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { report, reportAtField } from "lab/notice.js";
import { answerOf, isChanged, restoredPlan, scenarioOf } from "lab/plan.js";
import { runOf } from "lab/runs.js";
import { saveJson } from "lab/share.js";

/** @typedef {import("./changes.js").Changes} Changes */
/** @typedef {import("./types.js").Plan} Plan */

/** @type {Record<string, string>} */
const ACTIONS = { drop: "drop a message", delay: "delay a message", crash: "crash a node", pause: "pause a node", partition: "partition the network", failover: "start a manual failover" };

/**
 * @param {HTMLElement} parent
 * @param {import("./types.js").Goal[]} goals
 */
export function drawGoals(parent, goals) {
  const list = add(parent, "div", { class: "goals" });
  for (const { text, met, seen } of goals) {
    const line = add(list, "p");
    add(line, "b", { class: met ? "good" : "bad", role: "img", "aria-label": met ? "met" : "not met" }, met ? "✓ " : "✗ ");
    line.append(text);
    add(line, "small", {}, ` (found: ${seen})`);
  }
}

/** Shows the exercise of the current branch, if it has one. @param {Changes} changes */
export function drawExercise(changes) {
  const { plan, run } = changes.screen.stage;
  const { exercise, name, description } = plan.scenario;
  const panel = byId("exercise-panel");
  const focused = panel.querySelector("input:focus")?.id;
  panel.replaceChildren();
  panel.hidden = !exercise;
  document.body.classList.toggle("solves", Boolean(exercise));
  if (!exercise) return;
  add(panel, "h2", {}, name);
  for (const text of [description ?? []].flat()) add(panel, "p", {}, text);
  const [grade, goals] = [add(panel, "div", { id: "grade", role: "status" }), add(panel, "div")];
  drawGoals(goals, run.goals);
  void drawGrade(grade, goals, plan, changes);
  const actions = (exercise.actions ?? []).map((/** @type {string} */ it) => ACTIONS[it]).join(", or ");
  if (actions) add(panel, "p", {}, `You may ${actions}${exercise["most-actions"] ? `: at most ${counted(exercise["most-actions"], "action")}` : ""}.`);
  if (exercise.settings) add(panel, "p", {}, "You may change:");
  for (const setting of exercise.settings ?? []) drawSetting(panel, plan, setting, changes);
  const last = add(panel, "div", { class: "deeds" });
  addButton(last, "Save my answer", () => saveJson("answer.json", answerOf(plan)));
  offerToOpen(last, plan, changes);
  if (exercise.hint) {
    const hint = add(last, "details");
    add(hint, "summary", {}, "Hint");
    add(hint, "p", {}, exercise.hint);
  }
  if (focused) document.getElementById(focused)?.focus();
}

/**
 * @param {HTMLElement} parent
 * @param {Plan} plan
 * @param {string} name
 * @param {Changes} changes
 */
function drawSetting(parent, plan, name, changes) {
  const attributes = { type: "text", id: `setting-${name}`, value: scenarioOf(plan).cluster?.settings?.[name], placeholder: "default", spellcheck: "false", autocapitalize: "off" };
  const row = add(parent, "div", { class: "setting" });
  const input = /** @type {HTMLInputElement} */ (add(add(row, "label", {}, name), "input", attributes));
  input.addEventListener("change", () => void changes.set(name, input.value.trim(), (error) => reportAtField(input, row, error)));
}

/**
 * @param {HTMLElement} parent
 * @param {Plan} plan
 * @param {Changes} changes
 */
function offerToOpen(parent, plan, { branches, screen }) {
  const input = /** @type {HTMLInputElement} */ (add(parent, "input", { type: "file", id: "answer-file" }));
  input.hidden = true;
  const open = async () => {
    const text = await input.files?.[0]?.text();
    input.value = "";
    if (text === undefined) return;
    const opened = restoredPlan(await ask({ ask: "open-answer", text, answer: answerOf(plan) }));
    // An answer that cannot run must not replace the branch.
    await runOf(opened);
    branches.open(opened);
    await screen.show(false);
  };
  input.addEventListener("change", () => void open().catch(report));
  addButton(parent, "Open an answer", () => input.click());
}

/**
 * @param {HTMLElement} parent
 * @param {HTMLElement} shownGoals those of the seed on the screen
 * @param {Plan} plan
 * @param {Changes} changes
 */
async function drawGrade(parent, shownGoals, plan, changes) {
  const words = add(parent, "b", {}, "Grading …");
  try {
    /** @type {import("./types.js").Grade} */
    const { solved, refused, seeds } = await ask({ ask: "grade", answer: answerOf(plan) });
    if (solved && !isChanged(plan)) {
      words.textContent = "The goals are met without any change. If this file is an answer, open its exercise, and then choose Open an answer.";
      return;
    }
    words.className = solved ? "good" : "bad";
    words.textContent = refused ? `✗ Refused: ${refused}.` : solved ? "✓ Solved. Seeds:" : "✗ Not solved. Seeds:";
    for (const { seed, goals } of seeds) {
      if (seed === plan.seed) {
        shownGoals.replaceChildren();
        drawGoals(shownGoals, goals);
      }
      const isMet = goals.every((goal) => goal.met);
      const show = () => void changes.change((it) => (it.seed = seed), () => changes.screen.show(false));
      addButton(parent, `${seed}${isMet ? "✓" : "✗"}`, show, { "aria-pressed": String(seed === plan.seed), "aria-label": `Seed ${seed}: ${isMet ? "all goals met" : "a goal missed"}` });
    }
  } catch (error) {
    words.textContent = `Not graded: ${error instanceof Error ? error.message : error}`;
  }
}
