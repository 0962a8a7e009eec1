// An election as the lanes cannot show it: the few milliseconds in which a candidate asks, masters vote, and the winner tells
// all others that the slots are its own.

import { add, clock } from "lab/dom.js";

/** @typedef {import("./types.js").Election} Election */
/** @typedef {import("./types.js").Run} Run */
/** @typedef {{ left: number, right: number, top: number, bottom: number, lane: number }} Box */

/** Nodes that hear of the winner later than this are left out, as a multiple of the time that the votes took. */
const PATIENCE = 3;

/**
 * The election to look at: the last one that has begun. What is to come is not given away.
 * @param {Run} run
 * @param {number} ms
 */
export function electionFor(run, ms) {
  return run.elections.findLast((it) => it.from <= ms + 1) ?? null;
}

/**
 * From when to when a close-up shows an election; nothing if no replica asked for votes.
 * @param {Election} election
 * @returns {[number, number] | null}
 */
export function spanOfVotes({ candidates, winner, to, claims }) {
  const asked = candidates.flatMap((it) => it.asked ?? []);
  if (!asked.length) return null;
  const from = Math.min(...asked);
  const answers = candidates.flatMap((it) => [...it.granted, ...it.denied, ...it.counted]).map(([at]) => at);
  const end = Math.max(from + 0.5, ...asked, ...answers, winner === null ? from : to);
  const told = claims.map(([at]) => at).filter((at) => at <= end + PATIENCE * (end - from));
  const last = Math.max(end, ...told);
  const margin = (last - from) * 0.06;
  return [from - margin, last + margin];
}

/**
 * @param {Element} parent
 * @param {Run} run
 * @param {Election | null} election
 * @param {Box} box
 * @returns {[number, number] | null} from when to when it shows
 */
export function drawCloseUp(parent, run, election, box) {
  const span = election && spanOfVotes(election);
  const group = add(parent, "g", { class: "closeup" });
  add(group, "rect", { class: "ground", x: box.left, y: box.top, width: box.right - box.left, height: box.bottom - box.top });
  if (!election || !span) {
    add(group, "text", { class: "axis", x: box.left, y: 11 }, election ? "No replica asked for votes." : "A close-up of each election appears here.");
    return null;
  }
  const [from, to] = span;
  const x = (/** @type {number} */ at) => box.left + ((Math.min(at, to) - from) / (to - from)) * (box.right - box.left);
  const y = (/** @type {number} */ place) => box.top + (place + 0.5) * box.lane;
  const line = (/** @type {string} */ kind, /** @type {number[]} */ [sent, sender, arrived, receiver], /** @type {string} */ says) => {
    if (arrived > to) return;
    const arrow = add(group, "line", { class: kind, x1: x(sent), y1: y(sender), x2: x(arrived), y2: y(receiver) });
    add(arrow, "title", {}, `${clock(arrived)}: ${says}`);
    add(group, "circle", { class: kind, cx: x(arrived), cy: y(receiver), r: 2.5 });
  };
  run.nodes.forEach((_, place) => add(group, "line", { class: "grid", x1: box.left, x2: box.right, y1: y(place), y2: y(place) }));
  const { winner, claims, to: won } = election;
  if (winner !== null) {
    claims.forEach(([at, place]) => line("claim", [won, winner, at, place], `${run.nodes[place]} hears that ${run.nodes[winner]} has taken over the slots`));
  }
  for (const { place, asked, granted, denied, counted } of election.candidates) {
    if (asked === null) continue;
    const name = run.nodes[place];
    for (const [at, voter] of [...granted, ...denied]) line("request", [asked, place, at, voter], `${name} asks ${run.nodes[voter]} for its vote`);
    for (const [at, voter] of counted) {
      const given = granted.findLast(([time, it]) => it === voter && time <= at)?.[0];
      if (given !== undefined) line("vote", [given, voter, at, place], `${name} receives the vote of ${run.nodes[voter]}`);
    }
    for (const [at, voter] of denied) add(group, "path", { class: "refusal", d: `M${x(at) - 4} ${y(voter) - 4}l8 8m0 -8l-8 8` });
    add(group, "circle", { class: "asks", cx: x(asked), cy: y(place), r: 4 });
  }
  if (winner !== null) add(group, "path", { class: "wins", d: star(x(won), y(winner)) });
  add(group, "text", { class: "axis", x: box.left, y: 11 }, `${clock(from)}, ${(to - from).toFixed(1)} ms long`);
  const legend = add(group, "text", { class: "legend", x: box.right, y: 11 });
  for (const [kind, word] of [["request", "● asks"], ["vote", "● votes"], ["claim", "★ claims"]]) add(legend, "tspan", { class: kind, dx: 8 }, word);
  return span;
}

/**
 * @param {number} x
 * @param {number} y
 */
function star(x, y) {
  const corners = Array.from({ length: 10 }, (_, corner) => {
    const [angle, radius] = [(corner / 5 - 0.5) * Math.PI, corner % 2 ? 3.2 : 7.5];
    return `${(x + radius * Math.cos(angle)).toFixed(1)} ${(y + radius * Math.sin(angle)).toFixed(1)}`;
  });
  return `M${corners.join("L")}z`;
}
