// Real clients in a failover, with node's own runner.

import assert from "node:assert/strict";
import { after, before, beforeEach, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Redis } from "ioredis";
import { startCluster } from "rcsim";
import { createCluster } from "redis";

let cluster;
before(async () => {
  cluster = await startCluster();
});
beforeEach(() => cluster.reset());
after(() => cluster.close());

/** Repeats a request until it succeeds, for at least a minute. */
async function retried(request) {
  for (let tries = 0; tries < 6000; tries += 1) {
    try {
      return await request();
    } catch {
      await sleep(10);
    }
  }
  return request();
}

test("ioredis finds the new master", async () => {
  const client = new Redis.Cluster(cluster.startupNodes);
  await client.set("order", "paid");
  await cluster.crash({ masterOf: "order" });
  await cluster.advance("20s");
  assert.equal(await client.get("order"), "paid");
  client.disconnect();
});

test("node-redis finds the new master", async () => {
  const client = createCluster({
    rootNodes: cluster.urls.map((url) => ({ url })),
    // By default it looks for the new master only five seconds after the old one is gone, in real time.
    topologyRefreshOnReconnectionAttemptStrategy: 100,
  });
  client.on("error", () => undefined);
  await client.connect();
  await client.set("order", "paid");
  await cluster.crash({ masterOf: "order" });
  await cluster.until("promoted");
  // It refuses what had waited for the old master.
  const order = await retried(() => client.get("order"));
  assert.equal(order, "paid");
  client.destroy();
});
