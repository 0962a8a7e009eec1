// An application keeps working while a master fails over.

import assert from "node:assert/strict";
import { test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";
import { Redis } from "ioredis";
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
      await sleep(50);
    }
  }
}

test("an order is saved during a failover", async (t) => {
  const client = new Redis.Cluster(cluster.startupNodes);
  t.after(() => client.disconnect());
  await saveOrder(client, "new");
  await cluster.advance("1s"); // the replica gets the write

  await cluster.crash({ masterOf: "order" });
  await saveOrder(client, "paid"); // retries until a replica has taken over

  assert.equal((await cluster.events("promoted")).length, 1);
  assert.equal(await client.get("order"), "paid");
  assert.deepEqual(await cluster.lostWrites(), []);
  assert.deepEqual(await cluster.warnings(), []); // the application met the fault, at its real length
});
