// The operator's acts as entries of the timeline, and their words.

/** @typedef {import("./types.js").Entry} Entry */

/** The terminal of the reader. */
const TERMINAL = "operator";

/** @param {string} line the arguments of redis-cli @returns {Entry} */
function typed(line) {
  return { cli: line, as: TERMINAL };
}

/**
 * A line that the reader has typed. No node is at localhost, so a bare command goes to a given node.
 * @param {string} node
 * @param {string} line
 */
export function typedFor(node, line) {
  const words = line.trim().replace(/^(redis|valkey)-cli\s+/, "");
  return typed(words.startsWith("-") ? words : `-c -h ${node} -p {port-of:${node}} ${words}`);
}

/**
 * A text about a command, without the options that `typedFor` has added to it.
 * @param {string} text
 */
export function asTyped(text) {
  return text.replace(/redis-cli -c -h (\S+) -p \{port-of:\1\} /, "");
}

/** @param {string} node */
function address(node) {
  return `${node}:{port-of:${node}}`;
}

/**
 * Drops or delays one bus message.
 * @param {import("./types.js").Packet} packet
 * @param {string[]} names
 * @param {import("./types.js").OpenedMessage["aim"]} aim
 * @param {number | null} latency its new time in flight, in ms; `null` drops it
 * @returns {Entry}
 */
export function hitMessage([, , from, to, kind], names, { at, skip }, latency) {
  const fate = latency === null ? { drop: kind } : { messages: kind, latency: `${latency}ms` };
  return { at: `${at}ms`, network: { between: [names[from], names[to]], "one-way": true, ...fate, count: 1, skip } };
}

/** @param {string} replica @param {string} option "", FORCE or TAKEOVER */
export function failover(replica, option) {
  return typed(`-h ${replica} -p {port-of:${replica}} CLUSTER FAILOVER ${option}`.trim());
}

/**
 * @param {string} spare a node outside the cluster
 * @param {string} member
 * @param {boolean} isReplica
 */
export function addNode(spare, member, isReplica) {
  return typed(`--cluster add-node ${address(spare)} ${address(member)}${isReplica ? " --cluster-slave" : ""}`);
}

/** @param {string} node @param {string} member another one */
export function removeNode(node, member) {
  return typed(`--cluster del-node ${address(member)} {id-of:${node}}`);
}

/** @param {string} from @param {string} to @param {number} slots */
export function reshard(from, to, slots) {
  return typed(`--cluster reshard ${address(from)} --cluster-from {id-of:${from}} --cluster-to {id-of:${to}} --cluster-slots ${slots} --cluster-yes`);
}

/**
 * @param {string[]} side
 * @param {string} way "both", "out" or "in"
 * @returns {Entry}
 */
export function split(side, way) {
  if (way === "both") return { partition: [side, ["*"]] };
  return { cut: way === "out" ? { from: side, to: "*" } : { from: "*", to: side } };
}

/** The lines above in a few words. @type {[RegExp, string][]} */
const WORDS = [
  [/^-h (\S+) -p \S+ CLUSTER FAILOVER( \w+)?$/, "failover$2 to $1"],
  [/^--cluster add-node (\S+?):\S+ \S+ --cluster-slave$/, "add $1 as a replica"],
  [/^--cluster add-node (\S+?):\S+ \S+$/, "add $1 as a master"],
  [/^--cluster del-node \S+ \{id-of:(\S+)\}$/, "remove $1"],
  [/^--cluster reshard \S+ --cluster-from \{id-of:(\S+)\} --cluster-to \{id-of:(\S+)\} --cluster-slots (\d+) --cluster-yes$/, "move $3 slots from $1 to $2"],
];

/** @param {string} line */
export function lineInWords(line) {
  const known = WORDS.find(([pattern]) => pattern.test(line));
  if (known) return line.replace(...known);
  const words = asTyped(`redis-cli ${line}`);
  return words.length > 50 ? `${words.slice(0, 50)}…` : words;
}

/**
 * The number of spare nodes `e1`, `e2` … that these acts need.
 * @param {Entry[]} acts
 */
export function sparesOf(acts) {
  return Math.max(0, ...acts.map((act) => Number(/^--cluster add-node e(\d+):/.exec(act.cli ?? "")?.[1] ?? 0)));
}

/**
 * A generous time for an act, in ms: the run lasts that much longer.
 * @param {Entry} act
 * @param {number} nodes
 */
export function lengthOf(act, nodes) {
  if (act.rollout) return nodes * 12_000;
  if (/--cluster rebalance/.test(act.cli ?? "")) return 90_000;
  return Math.min(16_384, Number(/--cluster-slots (\d+)/.exec(act.cli ?? "")?.[1] ?? 0)) * 20;
}
