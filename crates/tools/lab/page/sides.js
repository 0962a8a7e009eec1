// The sides of a partition at a moment, and their labels.

import { counted } from "lab/dom.js";
import { subjects } from "lab/story.js";

/** @typedef {import("./types.js").Run} Run */

/**
 * @typedef {object} Side
 * @property {string[]} hosts its nodes, clients and terminals
 * @property {number[]} places of its nodes
 * @property {number[]} unheard the places of the nodes from which it gets nothing
 * @property {boolean} isWalled every side that has a cut is, except the largest
 * @property {boolean} isOneWay
 * @property {string[]} label
 */

/**
 * @param {Run} run
 * @param {import("./states.js").StateHistory} history
 * @param {number} ms
 * @returns {Side[]} the sides that have a cut
 */
export function sidesAt(run, history, ms) {
  const partition = run.partitions.findLast(({ t }) => t <= ms + 1e-6);
  if (!partition) return [];
  const { sides, cuts, t } = partition;
  const places = sides.map((hosts) => hosts.map((host) => run.nodes.indexOf(host)).filter((place) => place >= 0));
  const isCut = (/** @type {number} */ from, /** @type {number} */ to) => cuts.some(([a, b]) => a === from && b === to);
  const withNodes = places.flatMap((it, side) => (it.length ? [side] : []));
  const largest = withNodes.reduce((best, side) => (places[side].length > places[best].length ? side : best), withNodes[0]);
  const isComplete = withNodes.length > 1 && withNodes.every((a) => withNodes.every((b) => a === b || isCut(a, b)));
  // The majority is that of the masters at the start of the partition: a later failover does not change which side had it.
  const states = history.at(t);
  const masters = states.flatMap((state, place) => (state.master && state.slots ? [place] : []));
  const all = Math.min(masters.length, new Set(masters.map((place) => history.shards[place])).size);
  // After a failover the count is no longer that of the masters in the picture.
  const hasNewMaster = history.at(ms).some((state, place) => state.master && state.slots && !masters.includes(place));
  const names = (/** @type {number[]} */ others, /** @type {number} */ own) =>
    others.length === withNodes.filter((it) => it !== own).length ? "the others" : subjects(others.flatMap((side) => places[side].map((place) => run.nodes[place])));
  return sides.flatMap((hosts, side) => {
    const [out, into] = [withNodes.filter((it) => isCut(side, it)), withNodes.filter((it) => isCut(it, side))];
    if (!out.length && !into.length) return [];
    const isOneWay = String(out) !== String(into);
    const count = places[side].filter((place) => masters.includes(place) && states[place].process === "runs").length;
    /** @type {string[]} */
    let label = [];
    const share = 2 * count > all ? "majority" : "minority";
    if (isComplete && places[side].length) label = hasNewMaster ? [`${share} side`] : [share, `${count} of ${counted(all, "master")}`];
    else if (side !== largest && !isOneWay) label = [`cut off from ${names(out, side)}`];
    else if (side !== largest) label = [...(out.length ? [`cannot send to ${names(out, side)}`] : []), ...(into.length ? [`gets nothing from ${names(into, side)}`] : [])];
    return [{ hosts, places: places[side], unheard: into.flatMap((it) => places[it]), isWalled: side !== largest, isOneWay, label }];
  });
}

/**
 * Why a partition that walls off a master loses no write in this run, although a reader may expect that.
 * @param {Run} run
 * @param {import("./states.js").StateHistory} history
 * @param {number} ms when it begins
 * @returns {string} empty if writes are lost, or no master is walled off
 */
export function whyNothingIsLost(run, history, ms) {
  const isMaster = (/** @type {number} */ place) => history.at(ms)[place].process === "runs" && history.at(ms)[place].slots > 0;
  const side = sidesAt(run, history, ms).find(({ isWalled, places }) => isWalled && places.some(isMaster));
  if (!side || run.lost || !run.clients.length) return "";
  const masters = side.places.filter(isMaster).map((place) => run.nodes[place]);
  const isReplaced = run.elections.some(({ master, winner, to }) => to > ms && winner !== null && masters.includes(master ?? ""));
  // Without a new master, a client on that side would change nothing.
  if (!isReplaced) return `No write is lost, because no replica replaces ${subjects(masters)}.${howToLoseWrites(run, history.at(ms))}`;
  const hasClient = run.clients.some(({ name }) => side.hosts.includes(name));
  return hasClient ? "" : `No write is lost, because no client is on the side of ${subjects(masters)}. To see a loss, cut off a client too.`;
}

/**
 * The way to a failover behind a partition, if this cluster can have one: a replica, and two other masters to elect it.
 * @param {Run} run
 * @param {import("./types.js").NodeState[]} states
 */
function howToLoseWrites(run, states) {
  const running = states.filter((state) => state.process === "runs");
  const master = running.find((state) => !state.master && typeof state.of === "number")?.of;
  if (typeof master !== "number" || running.filter((state) => state.slots > 0).length < 3) return "";
  return ` To see a loss, undo this, and cut off only ${run.nodes[master]} and a client, until a replica has taken over.`;
}
