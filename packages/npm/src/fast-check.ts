/**
 * Arbitraries for fast-check that draw faults and situations. They need the package `fast-check`. The example is for its
 * version 5; version 4 has `asyncProperty` in place of `property`.
 *
 * ```js
 * await fc.assert(fc.property(faults(), async (drawn) => {
 *   await cluster.reset();
 *   for (const fault of drawn) await applyFault(cluster, fault);
 * }));
 * ```
 *
 * @module
 */

import { execFileSync } from "node:child_process";

import { type Arbitrary, array, constantFrom, integer, record } from "fast-check";

import { findBinary } from "./binary.js";
import type { Cluster } from "./cluster.js";

/** All kinds of faults. A failing example shrinks towards the first. */
export const KINDS = ["pause", "stop", "crash", "power-off", "partition"] as const;

/** A fault of one node that ends by itself. */
export interface Fault {
  readonly kind: (typeof KINDS)[number];
  /** A name, or another target such as `zone:a`. */
  readonly node: string;
  /** How long it lasts, in virtual ms. */
  readonly length: number;
}

/** The range of the drawn faults. */
export interface FaultOptions {
  /** By default the nodes of the default cluster. */
  nodes?: readonly string[];
  /** By default all but `power-off`, which can corrupt nodes.conf so that the node never starts again. */
  kinds?: readonly Fault["kind"][];
  /** The longest fault, in virtual ms; by default 20 s. */
  longest?: number;
  /** The most faults in one list; by default 4. */
  maxLength?: number;
}

/** Lists of faults. They shrink to fewer and shorter faults, and to earlier kinds and nodes. */
export function faults(options: FaultOptions = {}): Arbitrary<Fault[]> {
  const { nodes = ["n1", "n2", "n3", "n4", "n5", "n6"], longest = 20_000, maxLength = 4 } = options;
  const kinds = options.kinds ?? KINDS.filter((kind) => kind !== "power-off");
  const length = integer({ min: 1, max: Math.max(1, Math.floor(longest / 100)) }).map((tenths) => 100 * tenths);
  return array(record({ kind: constantFrom(...kinds), node: constantFrom(...nodes), length }), { maxLength });
}

/** Begins a fault. It ends when enough virtual time has passed. */
export async function startFault(cluster: Cluster, { kind, node, length }: Fault): Promise<void> {
  const target = kind === "partition" ? [[node], ["*"]] : node;
  await cluster.order({ [kind]: target, for: `${String(length)}ms`, "must-fire": false });
}

/** Begins a fault, and lets virtual time pass until it has ended. */
export async function applyFault(cluster: Cluster, fault: Fault): Promise<void> {
  await startFault(cluster, fault);
  await cluster.advance(fault.length);
}

/** The range of the drawn situations. */
export interface SituationOptions {
  /** The names of situations to leave out. */
  exclude?: readonly string[];
  /** Whether the client starts from `cluster.seedAddress()`. Some situations leave no other address. */
  seedAddress?: boolean;
  /** The most situations in one list; by default 3. */
  maxLength?: number;
}

/** Lists of names for `cluster.situation`. They shrink to fewer and simpler situations. */
export function situations({ exclude = [], seedAddress = false, maxLength = 3 }: SituationOptions = {}): Arbitrary<string[]> {
  const known = (situationsOfBinary ??= askForSituations());
  const unknown = exclude.find((name) => !known.some((it) => it.name === name));
  if (unknown !== undefined) {
    throw new TypeError(`there is no situation "${unknown}"; the situations are ${known.map((it) => it.name).join(", ")}`);
  }
  const drawn = known.filter((it) => !exclude.includes(it.name) && (seedAddress || !it.needs_seed_port));
  return array(constantFrom(...drawn.map((it) => it.name)), { minLength: 1, maxLength });
}

/** An element of the reply to `RCSIM situations`. */
interface ListedSituation {
  name: string;
  needs_seed_port: boolean;
}

let situationsOfBinary: ListedSituation[] | undefined;

/** Types the order at a server of its own, because an arbitrary cannot wait for a socket. */
function askForSituations(): ListedSituation[] {
  const words = ["serve", "--quiet", "--port=0", "--speed=0", "--until-eof"];
  const lines = execFileSync(findBinary(), words, { input: "situations\n", encoding: "utf8" }).split("\n");
  return JSON.parse(lines.find((line) => line.startsWith("[")) ?? "") as ListedSituation[];
}
