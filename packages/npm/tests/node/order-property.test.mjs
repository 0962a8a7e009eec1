// No order is lost under random faults.

import assert from "node:assert/strict";
import { test } from "node:test";
import fc from "fast-check";
import { Redis } from "ioredis";
import { applyFault, faults } from "rcsim/fast-check";
import { setupCluster } from "rcsim/node-test";

const cluster = setupCluster({ speed: 0 });

test("no order is lost", async () => {
  const property = fc.asyncProperty(faults({ kinds: ["pause", "stop"] }), async (drawn) => {
    await cluster.reset();
    for (const fault of drawn) {
      const client = new Redis.Cluster(cluster.startupNodes);
      // Call your application here.
      await client.set("order", "paid").finally(() => client.disconnect());
      await applyFault(cluster, fault);
      await cluster.advance("20s"); // the cluster recovers
    }
    assert.deepEqual(await cluster.lostWrites(), []);
  });
  await fc.assert(property, { numRuns: 10 });
});
