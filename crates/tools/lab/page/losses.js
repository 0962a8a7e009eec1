// Lost writes at a moment: those that pile up on one node, and those that are gone.

import { counted } from "lab/dom.js";

/** @typedef {import("./types.js").LossGroup} LossGroup */
/** @typedef {import("./types.js").Run} Run */

/**
 * @typedef {object} Pile
 * @property {number} place of the node that acknowledged the writes
 * @property {boolean} isGone
 * @property {number} count
 * @property {number} share of the writes that it will have in the end
 * @property {string[]} lines
 * @property {LossGroup[]} groups
 */

/** @param {LossGroup} group @param {number} ms */
export function isGone({ gone }, ms) {
  return gone !== null && gone <= ms + 1e-6;
}

/**
 * The writes of a group that were acknowledged up to a time.
 * @param {LossGroup} group
 * @param {number} ms
 */
function countAt({ clients }, ms) {
  return clients.reduce((sum, [, points]) => sum + (points.findLast(([t]) => t <= ms + 1e-6)?.[1] ?? 0), 0);
}

/**
 * For each node, one pile of the writes that it has lost, and one of those that its successor does not get.
 * @param {Run} run
 * @param {number} ms
 * @returns {Pile[]}
 */
export function pilesAt(run, ms) {
  /** @type {Map<string, LossGroup[]>} */
  const piles = new Map();
  for (const group of run.lossGroups) {
    if (!(isGone(group, ms) || group.isUnreplicated) || !countAt(group, ms)) continue;
    const key = `${group.by ?? group.owner} ${isGone(group, ms) ? "gone" : group.owner}`;
    piles.set(key, [...(piles.get(key) ?? []), group]);
  }
  return [...piles.values()].map((groups) => {
    const [first] = groups;
    const count = groups.reduce((sum, group) => sum + countAt(group, ms), 0);
    const writes = counted(count, "acknowledged write");
    const of = first.by === null ? "" : `on ${run.nodes[first.by]} `;
    const lines = isGone(first, ms) ? [`✗ ${writes}`, `${of}${count === 1 ? "is" : "are"} lost. Why?`] : [writes, `${of}that ${run.nodes[first.owner]} lacks`];
    const share = count / groups.reduce((sum, group) => sum + group.count, 0);
    return { place: first.by ?? first.owner, isGone: isGone(first, ms), count, share, lines, groups };
  });
}
