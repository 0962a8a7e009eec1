// The branches of a browser tab, kept across a reload. The address holds only the one or two that are on the screen.

import { withStorage } from "lab/progress.js";

const KEY = `rcsim branches ${location.pathname}`;

export class KeptBranches {
  /** @param {import("./branches.js").Branches} branches */
  constructor(branches) {
    this.branches = branches;
    /** Until the old branches are back, saving would overwrite them. A recording and a slide never get that far. */
    this.isRestored = false;
  }

  /** Puts the branches back if the reader has reloaded the page, or has returned to it. A new visit starts without them. */
  restore() {
    const [visit] = /** @type {PerformanceNavigationTiming[]} */ (performance.getEntriesByType("navigation"));
    const isReturn = visit?.type === "reload" || visit?.type === "back_forward";
    const kept = isReturn && withStorage(() => JSON.parse(sessionStorage.getItem(KEY) ?? "[]"));
    if (kept && this.branches.now) this.branches.restore(kept);
    this.isRestored = true;
    this.save();
  }

  save() {
    if (!this.isRestored) return;
    const kept = this.branches.all.map(({ plan, ms, diagnosis }) => ({ plan, ms, diagnosis }));
    withStorage(() => sessionStorage.setItem(KEY, JSON.stringify(kept)));
  }
}
