// One client saves orders through random situations.

import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import fc from "fast-check";
import { Redis } from "ioredis";
import { situations } from "rcsim/fast-check";
import { setupCluster } from "rcsim/node-test";

const cluster = setupCluster({ speed: 0 });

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

test("orders are saved again", async () => {
  const property = fc.asyncProperty(situations({ exclude: ["ipv6"], maxLength: 2 }), async (drawn) => {
    await cluster.reset();
    const redisOptions = { connectTimeout: 200, socketTimeout: 200 };
    const client = new Redis.Cluster(cluster.startupNodes, { redisOptions }).on("error", () => undefined);
    try {
      await saveOrder(client, "new");
      for (const name of drawn) {
        for await (const step of cluster.situation(name, "order")) {
          // All slots are served.
          if (step.service === "seamless" || step.service === "full") await saveOrder(client, step.says);
        }
      }
    } finally {
      client.disconnect();
    }
  });
  await fc.assert(property, { numRuns: 5, seed: 1 });
});
