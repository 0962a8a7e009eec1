// The shard of each node, and its colour.

/** @typedef {import("./types.js").NodeState} NodeState */
/** @typedef {import("./types.js").Run} Run */

const COLOURS = 6;

/**
 * By place: the first master of the node's shard. A successor stays in the shard, so its colour and its place on the ring are kept.
 * @param {Run} run
 * @returns {number[]}
 */
export function shardsOf(run) {
  /** @type {number[]} */
  const shards = [];
  /** @type {Partial<NodeState>[]} */
  const now = run.nodes.map(() => ({}));
  for (const [, place, news] of run.frames) {
    const state = Object.assign(now[place], news);
    if (shards[place] !== undefined) continue;
    if (state.master && state.slots) shards[place] = place;
    else if (state.master === false && typeof state.of === "number") shards[place] = shards[state.of] ?? state.of;
  }
  return run.nodes.map((_, place) => shards[place] ?? place);
}

/**
 * The number of the colour that a node's shard has in the style sheet.
 * @param {number[]} shards
 * @param {number} place
 */
export function shardColour(shards, place) {
  const order = [...new Set(shards)].sort((a, b) => a - b);
  return order.indexOf(shards[place]) % COLOURS;
}
