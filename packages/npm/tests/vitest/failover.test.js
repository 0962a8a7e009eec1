// Real clients in a failover, with vitest.

import { Redis } from "ioredis";
import { test } from "rcsim/vitest";
import { createCluster } from "redis";
import { expect, vi } from "vitest";

test("ioredis finds the new master", async ({ cluster }) => {
  const client = new Redis.Cluster(cluster.startupNodes);
  await client.set("order", "paid");
  await cluster.crash({ masterOf: "order" });
  await cluster.until("promoted");
  expect(await client.get("order")).toBe("paid");
  client.disconnect();
});

test("node-redis finds the new master", async ({ cluster }) => {
  const client = createCluster({
    rootNodes: cluster.urls.map((url) => ({ url })),
    // By default it looks for the new master only five seconds after the old one is gone, in real time.
    topologyRefreshOnReconnectionAttemptStrategy: 100,
  });
  client.on("error", () => undefined);
  await client.connect();
  expect(await client.get("order")).toBeNull(); // the cluster is new for each test
  await client.set("order", "paid");
  await cluster.crash({ masterOf: "order" });
  await cluster.until("promoted");
  // It refuses what had waited for the old master.
  const order = await vi.waitFor(() => client.get("order"), { timeout: 60_000, interval: 10 });
  expect(order).toBe("paid");
  client.destroy();
});
