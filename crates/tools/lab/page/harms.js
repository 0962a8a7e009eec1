// The moments at which a run went wrong: its findings and its losses. The plots mark them, and a replay opens at the gravest.

import { counted } from "lab/dom.js";

/** @typedef {import("./types.js").Run} Run */
/** @typedef {{ ms: number, name: string }} Harm */

/** Losses within this many ms after the first one share its mark. */
const TOGETHER = 1000;

/**
 * The marks of the plots, in the order of time. A finding at the moment of a loss has no mark of its own.
 * @param {Run} run
 * @returns {Harm[]}
 */
export function harmsOf(run) {
  const losses = lossesOf(run);
  const findings = run.findings.filter((finding) => !losses.some((loss) => Math.abs(loss.ms - finding.t) < 1));
  return inOrder([...losses, ...findings.map(harmOf)]);
}

/**
 * The harm for which the run has not passed. Otherwise the first finding that no known weakness explains, or else the first
 * loss, or else the first finding.
 * @param {Run} run
 * @returns {Harm | undefined}
 */
export function gravestHarm(run) {
  const unexplained = run.findings.filter((finding) => finding.known === null);
  return run.failure ?? inOrder(unexplained.map(harmOf))[0] ?? lossesOf(run)[0] ?? inOrder(run.findings.map(harmOf))[0];
}

/**
 * @param {import("./types.js").Finding} finding
 * @returns {Harm}
 */
function harmOf({ t, id, known }) {
  return { ms: t, name: known === null ? id : `${id} (W-${known})` };
}

/**
 * @param {Run} run
 * @returns {Harm[]}
 */
function lossesOf({ lossGroups, answer }) {
  const writes = lossGroups.map((group) => ({ ms: group.noticed, count: group.count }));
  const keys = answer.data_losses.map((loss) => ({ ms: loss.at_ms, count: loss.keys }));
  return inOrder([...summed(writes, "write"), ...summed(keys, "key")]);
}

/**
 * @param {{ ms: number, count: number }[]} losses
 * @param {string} noun
 * @returns {Harm[]}
 */
function summed(losses, noun) {
  /** @type {{ ms: number, count: number }[]} */
  const sums = [];
  for (const { ms, count } of inOrder(losses)) {
    const last = sums.at(-1);
    if (last && ms - last.ms <= TOGETHER) last.count += count;
    else sums.push({ ms, count });
  }
  return sums.map(({ ms, count }) => ({ ms, name: `${counted(count, noun)} lost` }));
}

/**
 * @template {{ ms: number }} T
 * @param {T[]} moments
 */
function inOrder(moments) {
  return moments.toSorted((one, other) => one.ms - other.ms);
}
