// An election from close by: how long each candidate had to wait, who voted, who won, and why.

import { add, lasting } from "lab/dom.js";

/** @typedef {import("./types.js").Election} Election */
/** @typedef {import("./types.js").Run} Run */

/**
 * The election to look at now: the one that is under way, or was over a moment ago.
 * @param {Run} run
 * @param {number} ms
 */
export function electionAt(run, ms) {
  return run.elections.findLast((election) => election.from <= ms + 1 && ms <= election.to + 3000) ?? null;
}

/**
 * @param {HTMLElement} parent
 * @param {Run} run
 * @param {Election} election
 * @param {number} ms
 */
export function drawElection(parent, run, election, ms) {
  parent.replaceChildren();
  const over = ms + 1e-6 >= election.to;
  const winner = over && election.winner !== null ? run.nodes[election.winner] : null;
  add(parent, "h3", {}, `Who replaces ${election.master ?? "the master"}?${winner ? ` ${winner} does.` : ""}`);
  const last = Math.max(...election.candidates.map((it) => Math.max(it.due, it.asked ?? 0)));
  const length = Math.max(1, last - election.from);
  const list = add(parent, "ol", { class: "candidates" });
  for (const candidate of [...election.candidates].sort((a, b) => a.due - b.due)) {
    const name = run.nodes[candidate.place];
    const has = (/** @type {number | null} */ at) => at !== null && at <= ms + 1e-6;
    const won = over && candidate.place === election.winner;
    const row = add(list, "li", { class: won ? "won" : "" });
    add(row, "b", {}, name);
    const svg = add(row, "svg", { viewBox: "0 0 200 18", preserveAspectRatio: "none", class: "wait", "aria-hidden": "true" });
    const x = (/** @type {number} */ at) => 2 + (Math.max(0, Math.min(at, last) - election.from) / length) * 196;
    add(svg, "rect", { class: "planned", x: 2, y: 5, width: Math.max(1, x(candidate.due) - 2), height: 8 });
    add(svg, "rect", { class: "waited", x: 2, y: 5, width: Math.max(0, Math.min(x(ms), x(candidate.asked ?? candidate.due)) - 2), height: 8 });
    add(svg, "rect", { class: "mark", x: x(candidate.due) - 1, y: 1, width: 2, height: 16 });
    const isCounted = (/** @type {number} */ voter) => candidate.counted.some(([at, other]) => other === voter && has(at));
    const votes = candidate.granted.filter(([at]) => has(at)).map(([, voter]) => (isCounted(voter) ? ["good", `✓ ${run.nodes[voter]}`] : ["", `(${run.nodes[voter]}: not received)`]));
    const answers = [...votes, ...candidate.denied.filter(([at]) => has(at)).map(([, voter]) => ["warn", `✗ ${run.nodes[voter]}`])];
    const wait = lasting(Math.max(0, candidate.due - candidate.scheduled));
    let says = `will ask for votes after a delay of ${wait}`;
    if (has(candidate.asked)) says = `asked after ${wait}:${answers.length ? "" : " no answer yet"}`;
    else if (over) says = `too late: would have asked for votes after ${wait}`;
    const words = add(row, "span", {}, says);
    for (const [mark, text] of answers) {
      words.append(" ");
      add(words, "span", { class: `whole ${mark}` }, text);
    }
    add(row, "em", {}, won ? "★ won" : candidate.rank ? `rank ${candidate.rank}` : "");
  }
  const rules = ["The first replica to get the votes of a majority of the masters wins."];
  for (const { place, denied } of election.candidates) {
    const last = denied.findLast(([at]) => at <= ms + 1e-6);
    if (last) rules.push(`${run.nodes[last[1]]} refused ${run.nodes[place]}: ${last[2]}.`);
  }
  if (election.candidates.some((it) => it.rank)) rules.push("A replica's rank is the number of replicas with newer data. Each rank adds one second to the replica's wait.");
  add(parent, "p", { class: "because" }, over ? election.why : rules.join(" "));
}
