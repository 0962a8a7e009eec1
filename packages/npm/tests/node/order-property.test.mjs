// One client saves orders through random situations.

import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import * as fc from "fast-check";
import { Redis } from "ioredis";
import { situations } from "rcsim/fast-check";
import { setupCluster } from "rcsim/node-test";

const cluster = setupCluster({ date: "machine" });

/**
 * The code under test. Replace it with a call into your application.
 * @param {import("ioredis").Cluster} client
 * @param {string} status
 */
async function saveOrder(client, status) {
  const deadline = Date.now() + 30_000;
  for (;;) {
    try {
      return await client.set("order", status);
    } catch (error) {
      if (Date.now() > deadline) throw error;
      await sleep(10);
    }
  }
}

test("orders are saved", async () => {
  const property = fc.property(situations({ exclude: ["ipv6"], maxLength: 1 }), async (drawn) => {
    await cluster.reset();
    const redisOptions = { connectTimeout: 1000, socketTimeout: 1000 };
    const client = new Redis.Cluster(cluster.startupNodes, { redisOptions }).on("error", () => undefined);
    try {
      for (const name of drawn) await cluster.play(name, () => saveOrder(client, "paid"), { key: "order" });
    } finally {
      client.disconnect();
    }
  });
  await fc.assert(property, { numRuns: 3, seed: 1, endOnFailure: true, examples: [[["master-crashes"]]] });
});
