// The branches of the reader. A branch is a plan (a scenario, a seed, and what the reader did) with the way back.

import { isChanged, isSamePlan, planOf, spanOf, titleOf } from "lab/plan.js";

/** @typedef {import("./lesson.js").Lesson} Lesson */
/** @typedef {import("./types.js").Plan} Plan */

/**
 * @typedef {object} Branch
 * @property {Plan} plan
 * @property {{ plan: Plan, ms: number }[]} before the plans that undo goes back to, and where the reader was
 * @property {number} ms where the reader was last
 * @property {Lesson} [lesson]
 * @property {{ report: string, repairs: Plan[] }} [diagnosis] of a pasted cluster
 */

export class Branches {
  constructor() {
    /** @type {Branch[]} */
    this.all = [];
    this.current = 0;
    /** The one that is shown beside the current one. @type {Branch | null} */
    this.beside = null;
  }

  get now() {
    return this.all[this.current];
  }

  /** The branches on the screen: one, or two in their order. */
  get shown() {
    return this.beside ? this.all.filter((branch) => branch === this.now || branch === this.beside) : [this.now];
  }

  /**
   * What a branch is called: two that would have the same name have their seeds in it.
   * @param {Plan} plan
   */
  titleOf(plan) {
    const title = titleOf(plan);
    return this.all.some((it) => it.plan !== plan && titleOf(it.plan) === title) ? `${title}, seed ${plan.seed}` : title;
  }

  /** The lesson of this branch, while its texts are true of the run. */
  get lesson() {
    const branch = this.now;
    return this.beside ? undefined : branch?.lesson?.isAbout(branch.plan) ? branch.lesson : undefined;
  }

  /**
   * Adds a plan as a branch of its own. It takes the place of one in which nothing was done. If the reader has made
   * that plan in a branch, as after the browser's Back button, that branch is chosen instead.
   * @param {Plan} plan
   */
  open(plan) {
    const twin = this.twinOf(plan);
    const isReplaced = (/** @type {Branch} */ it) => isUntouched(it) && (it === this.now || isSamePlan(it.plan, plan));
    this.all = this.all.filter((branch) => !isReplaced(branch));
    if (!twin) return this.add(plan);
    this.current = this.all.indexOf(twin);
    this.beside = null;
  }

  /** The branch in which the reader has made this plan. @param {Plan} plan */
  twinOf(plan) {
    return isChanged(plan) ? [this.now, ...this.all].find((branch) => branch && isSamePlan(branch.plan, plan)) : undefined;
  }

  /**
   * Puts back the branches that the page had before it was reloaded, around those that its address has opened.
   * @param {Pick<Branch, "plan" | "ms" | "diagnosis">[]} kept
   */
  restore(kept) {
    const { now } = this;
    const opened = [...this.all];
    const restored = kept.map(({ plan, ms, diagnosis }) => {
      const index = opened.findIndex((branch) => isSamePlan(branch.plan, plan));
      const branch = index < 0 ? { plan, before: stepsTo(plan), ms } : opened.splice(index, 1)[0];
      return Object.assign(branch, { diagnosis });
    });
    this.all = [...restored, ...opened];
    this.current = this.all.indexOf(now);
  }

  /** Removes the current branch, which could not be run, and returns to the one that it was copied from. @param {Branch} origin */
  abandon(origin) {
    this.all.splice(this.current, 1);
    this.current = this.all.indexOf(origin);
  }

  /**
   * Adds a plan as a branch of its own, and keeps all others.
   * @param {Plan} plan
   */
  add(plan) {
    this.all.push({ plan, before: stepsTo(plan), ms: 0 });
    this.current = this.all.length - 1;
    this.beside = null;
  }

  /**
   * Adds a plan on the other side of the current one.
   * @param {Plan} plan
   * @param {boolean} isLeft
   */
  openBeside(plan, isLeft) {
    const { now } = this;
    const twin = this.all.find((branch) => branch !== now && isSamePlan(branch.plan, plan));
    this.beside = twin ?? { plan, before: stepsTo(plan), ms: now.ms };
    if (twin) return;
    this.all.splice(this.current + (isLeft ? 0 : 1), 0, this.beside);
    if (isLeft) this.current += 1;
  }

  /**
   * Makes another branch the current one. Side by side, the one before stays on the screen.
   * @param {number} index
   */
  choose(index) {
    if (index === this.current) return;
    const { ms } = this.now;
    if (this.beside) this.beside = this.now;
    this.current = index;
    if (this.beside) this.now.ms = ms;
  }

  /** Puts the branch before, or the one behind, beside the current one; or takes it away again. */
  compare() {
    this.beside = this.beside ? null : (this.all[this.current - 1] ?? this.all[this.current + 1] ?? null);
  }

  /** Goes on in a copy of the current branch. */
  fork() {
    const { plan, before, ms } = this.now;
    this.all.push({ plan: structuredClone(plan), before: [...before], ms });
    this.current = this.all.length - 1;
  }

  /**
   * Changes the plan of the current branch.
   * @param {(plan: Plan) => void} change
   */
  change(change) {
    const branch = this.now;
    const plan = structuredClone(branch.plan);
    change(plan);
    branch.before.push({ plan: branch.plan, ms: branch.ms });
    branch.plan = plan;
  }

  /** Takes the last change back; false if there was none. */
  undo() {
    const branch = this.now;
    const last = branch.before.pop();
    if (last) Object.assign(branch, last);
    return Boolean(last);
  }
}

/** @param {Branch} branch */
function isUntouched({ plan, before }) {
  return !isChanged(plan) && !before.length;
}

/**
 * The plans that lead to one from a link, for Undo: its scenario, then its settings, then each act.
 * @param {Plan} plan
 * @returns {Branch["before"]}
 */
function stepsTo(plan) {
  const acts = plan.acts.map((act, count) => ({ plan: { ...plan, acts: plan.acts.slice(0, count) }, ms: spanOf(act.at) }));
  return isChanged({ ...plan, acts: [] }) ? [{ plan: planOf(plan), ms: 0 }, ...acts] : acts;
}
