// The votes of an election on the stage: an arrow for each that was counted, and each master's answers beside it.

import { joinNodes } from "lab/arrows.js";
import { wrapped } from "lab/notes.js";

/** @typedef {import("./states.js").StateHistory} StateHistory */

/**
 * @typedef {object} Ballot
 * @property {number} voter
 * @property {number} candidate
 * @property {"granted" | "denied" | "counted"} kind
 * @property {number} [epoch] of a granted vote
 * @property {string} [why] a vote was denied
 */

/** With more voters than this, their labels would hide the arrows. */
export const LABELLED = 5;

/**
 * What has happened in an election so far, in order of time.
 * @param {import("./types.js").Election | null} election
 * @param {StateHistory} history
 * @param {number} ms
 * @returns {Ballot[]}
 */
export function ballotsAt(election, history, ms) {
  /** @type {(Ballot & { at: number })[]} */
  const all = [];
  for (const { place: candidate, granted, denied, counted } of election?.candidates ?? []) {
    for (const [at, voter] of granted) all.push({ at, voter, candidate, kind: "granted", epoch: history.at(at)[voter].voted });
    for (const [at, voter, why] of denied) all.push({ at, voter, candidate, kind: "denied", why });
    for (const [at, voter] of counted) all.push({ at, voter, candidate, kind: "counted" });
  }
  return all.filter(({ at }) => at <= ms + 1e-6).sort((a, b) => a.at - b.at);
}

/**
 * The epoch in a vote, or in a request to a node that may vote.
 * @param {import("./types.js").Packet} packet
 * @param {StateHistory} history
 * @returns {number | undefined} nothing for other messages
 */
export function electionEpochOf([sent, , from, to, kind], history) {
  if (kind !== "auth-req" && kind !== "auth-ack") return undefined;
  const states = history.at(sent);
  if (kind === "auth-ack") return states[from]?.voted;
  return states[to]?.slots ? states[from]?.newest : undefined;
}

/**
 * Draws an arrow for each vote that was counted, and keeps later labels off it.
 * @param {Element} parent
 * @param {import("./room.js").Room} room
 * @param {Ballot[]} ballots
 */
export function drawCountedVotes(parent, room, ballots) {
  // The arrows keep a distance from the nodes, whose epoch tags would cover their heads.
  const layout = { ...room.layout, radius: room.layout.radius * 1.25 };
  const counted = ballots.filter(({ kind }) => kind === "counted");
  const points = counted.flatMap(({ voter, candidate }) => joinNodes(parent, layout, voter, candidate, "ballot"));
  // Many arrows would leave no room for any label.
  if (counted.length <= LABELLED) room.taken.push(...points.map((point) => ({ ...point, width: 2, height: 2 })));
}

/**
 * Writes each master's answers beside it.
 * @param {Element} labels
 * @param {import("./room.js").Room} room
 * @param {Ballot[]} ballots
 * @param {string[]} names
 * @returns {string[]} the answers of each master that had no room
 */
export function drawAnswers(labels, room, ballots, names) {
  /** @type {Map<number, Ballot[]>} */
  const answers = new Map();
  for (const ballot of ballots) {
    if (ballot.kind !== "counted") answers.set(ballot.voter, [...(answers.get(ballot.voter) ?? []), ballot]);
  }
  if (answers.size > LABELLED) return [];
  const unplaced = [];
  for (const [voter, own] of answers) {
    const short = own.map(({ kind, candidate }, index) => `${index ? "then" : names[voter]} ${kind === "granted" ? "voted for" : "refused"} ${names[candidate]}`);
    const full = own.flatMap(({ epoch, why }, index) => (why ? [`${short[index]}:`, ...wrapped(why)] : [short[index], `in epoch ${epoch}`]));
    // A small stage may have room only for the answers themselves.
    const narrowest = short.flatMap((line) => line.split(/ (?=voted|refused)/));
    const hasRoom = [full, short, narrowest].some((lines) => room.labelNodes(labels, [voter], lines, ""));
    if (!hasRoom) unplaced.push(short.join(", "));
  }
  return unplaced;
}
