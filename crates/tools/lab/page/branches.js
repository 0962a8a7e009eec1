// The branches of the reader. A branch is a plan (a scenario, a seed, and what the reader did) with the way back.

import { isChanged, planOf, spanOf, titleOf } from "lab/plan.js";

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
   * Adds a plan as a branch of its own. It takes the place of one in which nothing was done.
   * @param {Plan} plan
   */
  open(plan) {
    if (this.now && !this.now.plan.acts.length && !this.now.before.length) this.all.splice(this.current, 1);
    this.add(plan);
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
    this.beside = { plan, before: stepsTo(plan), ms: this.now.ms };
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

/**
 * The plans that lead to one from a link, for Undo: its scenario, then its settings, then each act.
 * @param {Plan} plan
 * @returns {Branch["before"]}
 */
function stepsTo(plan) {
  const acts = plan.acts.map((act, count) => ({ plan: { ...plan, acts: plan.acts.slice(0, count) }, ms: spanOf(act.at) }));
  return isChanged({ ...plan, acts: [] }) ? [{ plan: planOf(plan), ms: 0 }, ...acts] : acts;
}
