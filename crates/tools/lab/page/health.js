// The health of the cluster at a moment. The corner of the stage and the headline both say it, so they cannot disagree.

import { overdueAt } from "lab/application-requests.js";
import { counted, lasting } from "lab/dom.js";
import { SLOTS, isMember, rangesOf } from "lab/states.js";
import { subjects } from "lab/story.js";

/** @typedef {import("./types.js").NodeState} NodeState */

/**
 * @typedef {object} Health
 * @property {"good" | "warn" | "bad"} mark
 * @property {string} title two or three words
 * @property {string} detail a few more
 * @property {string} sentence with all that is wrong
 */

/**
 * @param {import("./types.js").Run} run
 * @param {NodeState[]} states at that time
 * @param {number} ms
 * @returns {Health}
 */
export function healthOf({ nodes: names, answer, clients, applications }, states, ms) {
  const running = states.filter((state) => state.process === "runs");
  // A spare node always reports its own cluster of one as down.
  const members = running.filter((state) => state.slots || isMember(state));
  const asked = members.length ? members : running;
  const up = asked.filter((state) => state.ok).length;
  const { unserved, disputed } = claimsOf(states);
  const shards = answer.write_outages.flatMap((outage) => outage.shards)
    .filter((it) => it.from_ms <= ms && ms < (it.until_ms ?? Infinity))
    .map((it) => it.later_causes.filter((later) => later.from_ms <= ms).at(-1) ?? it);
  // No node's state shows these causes, but the time down of the run counts them.
  const hidden = Object.entries({
    // The run does not record how many clients: others may still reach a master in the minority.
    "cut-off": clients.length ? "cut off from a client" : "cut off",
    blocked: "blocked",
    "busy-script": "busy with a script",
    "client-pause": "in a client pause",
    "no-replicas": "short of replicas",
    "disk-error": "unable to save",
    "out-of-memory": "out of memory",
  }).flatMap(([cause, words]) => mastersWith(shards, cause, words));
  const stopped = names.filter((_, place) => states[place].process !== "runs");
  const problems = [
    stopped.length && `${subjects(stopped)} ${stopped.length > 1 ? "are" : "is"} not running`,
    unserved && `no running master has ${unserved === SLOTS ? "any slot" : `${unserved.toLocaleString("en")} of the slots`}`,
    ...hidden.map((it) => it.clause),
    disputed && `several masters claim ${counted(disputed, "slot")}`,
  ].filter(Boolean).join(", and ");
  const because = problems ? `: ${problems}.` : ".";
  const detail = "all running members agree";
  if (!up) return { mark: "bad", title: "✗ cluster down", detail, sentence: `The cluster is down${because}` };
  const down = `${asked.length - up} of ${asked.length}`;
  const disagreement = `${up < asked.length ? `The cluster is down for ${down} nodes` : "The nodes disagree"}${because}`;
  const gap = unserved ? `${counted(unserved, "slot")} not served` : hidden[0]?.brief;
  if (disputed && !gap) return { mark: "warn", title: "! slots disputed", detail: "several masters claim them", sentence: disagreement };
  if (up < asked.length) return { mark: "bad", title: "✗ nodes disagree", detail: `${down} say: cluster down`, sentence: disagreement };
  if (gap) return { mark: "warn", title: "! partly down", detail: gap, sentence: `The cluster is partly down${because}` };
  const overdue = overdueAt(applications?.requests ?? [], ms);
  if (overdue) {
    const wait = `${lasting(ms - overdue.from)} for ${names[overdue.node ?? -1] ?? "a connection"}`;
    return { mark: "warn", title: "! a request waits", detail: wait, sentence: `The cluster is up, but ${overdue.who} has waited ${wait}${because}` };
  }
  return { mark: "good", title: "✓ cluster up", detail, sentence: problems ? `The cluster is up, but ${problems}.` : `The cluster is up: ${rolesInWords(running)}.` };
}

/**
 * All masters that are down for one cause: in a clause, and in the few words that fit the corner. Empty if there is none.
 * @param {{ master: string | null, cause: string }[]} shards
 * @param {string} cause
 * @param {string} words for the cause
 * @returns {{ clause: string, brief: string }[]}
 */
function mastersWith(shards, cause, words) {
  const masters = [...new Set(shards.flatMap((it) => (it.cause === cause && it.master ? [it.master] : [])))];
  if (!masters.length) return [];
  const clause = `${subjects(masters)} ${masters.length > 1 ? "were" : "was"} ${words}`;
  return [{ clause, brief: `${masters.length > 2 ? counted(masters.length, "master") : subjects(masters)} ${words}` }];
}

/**
 * The number of slots that no running node claims for itself, and of those that several claim.
 * @param {NodeState[]} states
 */
function claimsOf(states) {
  const own = states.flatMap((state, place) => (state.process === "runs" && state.slots ? rangesOf(state.owners ?? {}).filter(({ owner }) => owner === place) : []));
  let [served, disputed, servedTo, disputedTo] = [0, 0, 0, 0];
  for (const { first, end } of own.sort((a, b) => a.first - b.first)) {
    const shared = Math.min(end, servedTo);
    disputed += Math.max(0, shared - Math.max(first, disputedTo));
    served += Math.max(0, end - Math.max(first, servedTo));
    [servedTo, disputedTo] = [Math.max(servedTo, end), Math.max(disputedTo, shared)];
  }
  return { unserved: SLOTS - served, disputed };
}

/** @param {NodeState[]} running */
function rolesInWords(running) {
  const masters = running.filter((state) => state.master && state.slots).length;
  const replicas = running.filter((state) => !state.master).length;
  const copies = replicas ? `, and ${counted(replicas, "replica")} (○) ${replicas > 1 ? "copy" : "copies"} them` : "";
  return `${counted(masters, "master")} (●) ${masters > 1 ? "share" : "has"} the keys${copies}`;
}
