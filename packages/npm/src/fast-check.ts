/**
 * An arbitrary for fast-check that draws faults. It needs the package `fast-check`.
 *
 * ```js
 * await fc.assert(fc.asyncProperty(faults(), async (drawn) => {
 *   await cluster.reset();
 *   for (const fault of drawn) await applyFault(cluster, fault);
 * }));
 * ```
 *
 * @module
 */

import { type Arbitrary, array, constantFrom, integer, record } from "fast-check";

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
  kinds?: readonly Fault["kind"][];
  /** The longest fault, in virtual ms; by default 20 s. */
  longest?: number;
  /** The most faults in one list; by default 4. */
  maxLength?: number;
}

/** Lists of faults. They shrink to fewer and shorter faults, and to earlier kinds and nodes. */
export function faults(options: FaultOptions = {}): Arbitrary<Fault[]> {
  const { nodes = ["n1", "n2", "n3", "n4", "n5", "n6"], kinds = KINDS, longest = 20_000, maxLength = 4 } = options;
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
