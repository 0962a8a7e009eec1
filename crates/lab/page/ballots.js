// The votes of an election on the stage: an arrow for each that was counted, and each master's answers beside it.

import { joinNodes } from "lab/arrows.js";

/** @typedef {{ voter: number, candidate: number, kind: "granted" | "denied" | "counted" }} Ballot */

/** With more voters than this, their labels would hide the arrows. */
const LABELLED = 5;

/**
 * What has happened in an election so far, in order of time.
 * @param {import("./types.js").Election | null} election
 * @param {number} ms
 * @returns {Ballot[]}
 */
export function ballotsAt(election, ms) {
  const kinds = /** @type {const} */ (["granted", "denied", "counted"]);
  const all = (election?.candidates ?? []).flatMap((it) => kinds.flatMap((kind) => it[kind].map(([at, voter]) => ({ at, voter, candidate: it.place, kind }))));
  return all.filter(({ at }) => at <= ms + 1e-6).sort((a, b) => a.at - b.at);
}

/**
 * @param {{ arrows: Element, labels: Element }} layers
 * @param {import("./room.js").Room} room
 * @param {Ballot[]} ballots
 * @param {string[]} names
 */
export function drawBallots({ arrows, labels }, room, ballots, names) {
  /** @type {Map<number, string[]>} */
  const answers = new Map();
  for (const { voter, candidate, kind } of ballots) {
    const earlier = answers.get(voter) ?? [];
    if (kind === "counted") joinNodes(arrows, room.layout, voter, candidate, "ballot");
    else answers.set(voter, [...earlier, `${earlier.length ? "then" : names[voter]} ${kind === "granted" ? "voted for" : "refused"} ${names[candidate]}`]);
  }
  if (answers.size <= LABELLED) answers.forEach((lines, voter) => room.labelNodes(labels, [voter], lines, ""));
}
