/** Whom a fault hits and for how long, and how orders spell that. */

import { type ClusterNode, type Key, keySlot } from "./node.js";

/** A length of virtual time: `"20s"` as in a scenario, or a number of milliseconds. */
export type Span = string | number;

/**
 * Whom a fault hits: a name (`"n1"`), a role (`"masters"`, `"replicas"`) or another word that scenarios know, a node
 * from `nodes()`, or the master or a replica that has a key.
 */
export type Target = string | ClusterNode | { masterOf: Key } | { replicaOf: Key };

/** Ends a fault after this virtual time. */
export interface Lasting {
  for: Span;
}

export function nameOf(target: Target): string {
  return readTargets([target]).names.join(" ");
}

export function readTargets(targets: (Target | Lasting)[]): { names: string[]; lasting: { for?: string } } {
  const names: string[] = [];
  const lasting: { for?: string } = {};
  for (const target of targets) {
    if (typeof target === "string") {
      names.push(target);
    } else if ("name" in target) {
      names.push(target.name);
    } else if ("masterOf" in target) {
      // By slot, because a key may have any bytes.
      names.push(`master-of:${String(keySlot(target.masterOf))}`);
    } else if ("replicaOf" in target) {
      names.push(`replica-of:master-of:${String(keySlot(target.replicaOf))}`);
    } else if ("for" in target) {
      lasting.for = spanText(target.for);
    } else {
      throw new TypeError(`${JSON.stringify(target)} is no target; { masterOf: "key" } is one`);
    }
  }
  if (names.length === 0) {
    throw new TypeError('name a node, such as "n1" or { masterOf: "key" }');
  }
  return { names, lasting };
}

export function spanText(span: Span): string {
  return typeof span === "string" ? span : `${String(Math.round(span * 1000))}us`;
}
