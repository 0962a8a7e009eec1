// Two runs side by side: what happened in only one of them, and where they part.

import { clock } from "lab/dom.js";
import { TOGETHER, timeOf } from "lab/play.js";
import { subjects } from "lab/story.js";

/** @typedef {import("./types.js").Line} Line */
/** @typedef {import("./types.js").Run} Run */

/** The names of the two sides, as in `rcsim diff`. */
export const SIDES = ["A", "B"];

export class Contrast {
  /** @param {[Run, Run]} runs */
  constructor(runs) {
    this.runs = runs;
    const [one, other] = runs;
    const told = [timesOf(one), timesOf(other)];
    /** @type {Line[]} What happened in both runs is told once. */
    this.lines = [
      ...one.lines.map((line) => ({ ...line, side: isIn(told[1], line) ? null : /** @type {const} */ (0) })),
      ...other.lines.filter((line) => !isIn(told[0], line)).map((line) => ({ ...line, side: /** @type {const} */ (1) })),
    ].sort((a, b) => timeOf(a) - timeOf(b));
    /** The first line that only one of them has. */
    this.parting = this.lines.find((line) => line.side !== null);
    this.end = Math.max(one.end, other.end);
  }

  /**
   * In which of the runs something happened.
   * @param {Line | undefined} line nothing before the first one
   * @returns {string}
   */
  about(line) {
    if (!line) return this.parting ? `The runs diverge at ${clock(timeOf(this.parting))}.` : "Both runs have the same events.";
    if (typeof line.side !== "number") return "In both:";
    return `${line === this.parting ? "The runs diverge here. " : ""}Only in ${SIDES[line.side]}:`;
  }

  /**
   * The other winner, if a line tells of an election that another replica won on the other side.
   * @param {Line} line
   */
  otherWinner(line) {
    if (typeof line.side !== "number" || !["promoted", "election-won"].includes(line.ask?.event ?? "")) return null;
    const [run, other] = line.side ? [this.runs[1], this.runs[0]] : this.runs;
    const election = run.elections.findLast((it) => it.winner !== null && it.to <= line.until + 5 && line.who.includes(run.nodes[it.winner]));
    if (!election) return null;
    const turn = run.elections.filter((it) => it.master === election.master && it.winner !== null).indexOf(election);
    const twin = other.elections.filter((it) => it.master === election.master && it.winner !== null)[turn];
    const winner = twin && twin.winner !== null ? other.nodes[twin.winner] : null;
    if (!winner || line.who.includes(winner)) return null;
    return `In ${SIDES[line.side ? 0 : 1]} the votes go to ${winner} instead of ${subjects(line.who)}.`;
  }
}

/**
 * When each thing happened to each node.
 * @param {Run} run
 */
function timesOf(run) {
  /** @type {Map<string, Line[]>} */
  const times = new Map();
  for (const line of run.lines) {
    for (const who of line.who) {
      const key = keyOf(who, line);
      times.set(key, [...(times.get(key) ?? []), line]);
    }
  }
  return times;
}

/**
 * What happened to a node, whether it is told of alone (`reports the cluster as up`) or with others (`report the cluster as up`).
 * @param {string} who
 * @param {Line} line
 */
function keyOf(who, { what, ask, mark }) {
  return `${who} ${ask?.event ?? mark} ${what.replace(/^\S+/, "").replaceAll(" their ", " its ")}`;
}

/**
 * Whether the same happened in another run at about the same time: which nodes are told of together may differ.
 * @param {Map<string, Line[]>} told
 * @param {Line} line
 */
function isIn(told, line) {
  const isNear = (/** @type {Line} */ it) => it.t <= line.until + TOGETHER && it.until >= line.t - TOGETHER;
  return line.who.every((who) => told.get(keyOf(who, line))?.some(isNear));
}
