/**
 * Simulated clusters of Redis and Valkey for tests.
 *
 * ```js
 * const cluster = await startCluster();
 * const client = new Redis.Cluster(cluster.startupNodes);
 * await cluster.crash({ masterOf: "order" });
 * await cluster.until("promoted");
 * ```
 *
 * @module
 */

export { findBinary } from "./binary.js";
export {
  type Cluster,
  type InjectOptions,
  type NewAddress,
  type Rollout,
  type RolloutOptions,
  startCluster,
} from "./cluster.js";
export { NotReachedError, OrderError, RcsimError, ServerError } from "./errors.js";
export {
  type Activity,
  type Address,
  type ClusterEvent,
  type ClusterNode,
  type Key,
  type LostWrite,
  type Step,
  keySlot,
} from "./node.js";
export type { ClusterOptions } from "./options.js";
export type { Lasting, Span, Target } from "./target.js";
