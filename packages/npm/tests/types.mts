// Uses of the types that the package ships; nothing runs it.

import { type Cluster, type ClusterEvent, OrderError, startCluster } from "rcsim";
import { setupCluster } from "rcsim/node-test";
import { clusterTest } from "rcsim/vitest";

export async function use(): Promise<ClusterEvent[]> {
  await using cluster = await startCluster({ masters: 5, settings: { "cluster-node-timeout": "2s" } });
  await cluster.crash({ masterOf: "order" }, "n4");
  await cluster.pause(await cluster.node("n2"), { for: "5s" });
  // @ts-expect-error a restart has no end of its own
  await cluster.restart("n1", { for: "5s" });
  // @ts-expect-error the keys are in camelCase
  await cluster.crash({ master_of: "order" });
  await cluster.until("promoted", { within: 10_000 });
  return await (cluster satisfies Cluster).events();
}

export const urls = setupCluster({ scenario: { name: "mine" } }).urls satisfies string[];
export const isRefusal = (error: unknown): boolean => error instanceof OrderError;

clusterTest({ seed: 7 })("types", async ({ cluster }) => {
  await cluster.reset();
});
