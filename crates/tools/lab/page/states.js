// What each node was and believed at any moment: the frames of a run, put together.

import { shardsOf } from "lab/shards.js";

/** @typedef {import("./types.js").Run} Run */
/** @typedef {import("./types.js").NodeState} NodeState */

export const SLOTS = 16384;

export class StateHistory {
  /** @param {Run} run */
  constructor(run) {
    /** @type {[number, NodeState][][]} By place: from when on it was like that. */
    this.states = run.nodes.map(() => []);
    for (const [t, place, news] of run.frames) {
      const states = this.states[place];
      const last = states.at(-1);
      const state = updated(last?.[1], news);
      if (last && last[0] === t) last[1] = state;
      else states.push([t, state]);
    }
    this.shards = shardsOf(run);
  }

  /**
   * All nodes at a time.
   * @param {number} ms
   * @returns {NodeState[]}
   */
  at(ms) {
    return this.states.map((states) => {
      let [low, high] = [0, states.length];
      while (low + 1 < high) {
        const middle = (low + high) >> 1;
        if (states[middle][0] <= ms + 1e-6) low = middle;
        else high = middle;
      }
      return states[low][1];
    });
  }
}

/**
 * A state with what is new. Of an object, the news have only the keys that changed, and `null` for one that is gone.
 * @param {NodeState | undefined} state
 * @param {import("./types.js").Frame[2]} news
 * @returns {NodeState}
 */
function updated(state, news) {
  /** @type {Record<string, import("./types.js").Json>} */
  const next = { ...state };
  for (const [key, value] of Object.entries(news)) {
    next[key] = value;
    if (value === null || typeof value !== "object") continue;
    const all = Object.entries({ .../** @type {Record<string, unknown>} */ (state ?? {})[key] ?? {}, ...value });
    next[key] = Object.fromEntries(all.filter(([, it]) => it !== null));
  }
  return /** @type {NodeState} */ (next);
}

/**
 * How many masters say that a node does not answer, as another node counts them: those that told it, and itself.
 * @param {NodeState} viewer
 * @param {number} self
 * @param {number} subject
 */
export function accusers(viewer, self, subject) {
  const told = viewer.told?.[subject] ?? [];
  const own = viewer.master && "PF".includes(viewer.thinks[subject]);
  return own && !told.includes(self) ? [...told, self] : told;
}

/**
 * Whether a node knows another one, or did when it last ran.
 * @param {NodeState} state
 */
export function isMember({ thinks }) {
  return /[^-.]/.test(thinks ?? "");
}

/**
 * A slot table as ranges; `end` is the first slot after a range.
 * @param {Record<string, number>} owners as in `NodeState`
 */
export function rangesOf(owners) {
  return Object.entries(owners).map(([first, owner], index, all) => ({ first: Number(first), end: Number(all[index + 1]?.[0] ?? SLOTS), owner }));
}
