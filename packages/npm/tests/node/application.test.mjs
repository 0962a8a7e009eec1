// The tests that authors of applications write: lost writes, lost replies, operations, and drawn faults.

import assert from "node:assert/strict";
import { once } from "node:events";
import { after, before, beforeEach, test } from "node:test";

import * as fc from "fast-check";
import { Redis } from "ioredis";
import { startCluster } from "rcsim";
import { applyFault, faults } from "rcsim/fast-check";

let cluster;
before(async () => {
  cluster = await startCluster({ speed: 0, date: "machine" });
});
beforeEach(() => cluster.reset());
after(() => cluster.close());

function connect(t) {
  const client = new Redis.Cluster(cluster.startupNodes);
  client.on("error", () => undefined);
  t.after(() => client.disconnect());
  return client;
}

test("a write on the minority side is lost, and named", async (t) => {
  const client = connect(t);
  await client.hset("order", "state", "new");
  await cluster.advance("1s");
  await cluster.partition({ masterOf: "order" }, "guests");
  await client.hset("order", "state", "paid");
  await cluster.until("promoted");
  const lost = (await cluster.lostWrites()).map(({ key, command, cause }) => [key, command, cause]);
  assert.deepEqual(lost, [["order", "HSET", "isolated-master"]]);
});

test("ioredis sends an INCR again whose reply was lost", async (t) => {
  const client = connect(t);
  await cluster.loseReply("INCR", { key: "visits" });
  assert.equal(await client.incr("visits"), 2);
  assert.match(await cluster.story(), /executed twice/);
});

test("a lock outlives a failover, a slot move and a rollout", async (t) => {
  const client = connect(t);
  await client.set("{b}lock", "mine", "EX", 30);
  await cluster.failover({ masterOf: "b" });
  await cluster.advance("1s");
  await cluster.moveSlot({ key: "b" }, "n2");
  await cluster.reshard("n3", "n2", 5);
  const rollout = await cluster.rollout({ order: "failover-first", ready: "synced", away: 5000, wait: false });
  assert.equal(await rollout.done(), false);
  await rollout.wait();
  assert.ok((await cluster.time()) > 30_000);
  assert.match(await cluster.cli("--cluster check n1"), /All 16384 slots covered/);
  assert.equal(await client.get("{b}lock"), "mine");
  assert.deepEqual(await cluster.lostWrites(), []);
});

test("drawn faults shrink to the one that causes a failover", async (t) => {
  const still = await startCluster({ speed: 0 });
  t.after(() => still.close());
  // Shrinking continues from each list that fails, so the last of them is its result.
  let smallest = [];
  const hasNoFailover = fc.property(faults(), async (drawn) => {
    await still.reset();
    for (const fault of drawn) {
      await applyFault(still, fault);
    }
    const hasFailover = (await still.events("promoted")).length > 0;
    if (hasFailover) smallest = drawn;
    return !hasFailover;
  });
  await assert.rejects(fc.assert(hasNoFailover, { seed: 1 }), /Property failed/);
  const [{ kind, node, length }, ...more] = smallest;
  assert.deepEqual([kind, node, more], ["pause", "n1", []]);
  assert.ok(length > 5000 && length < 10_000, String(length));
});

test("work that stalls behind a hung master fails before that returns", async (t) => {
  const quick = await startCluster({ settings: { "cluster-node-timeout": "400ms" } });
  t.after(() => quick.close());
  const work = async () => (await quick.node("n1")).alive || new Promise(() => undefined);
  const played = quick.play("master-hangs", work, { within: 2000 });
  await assert.rejects(played, { name: "NotReachedError", message: /after a replica replaces n1/ });
});

test("a fault that the application has not met is a warning at the next reset", async (t) => {
  await connect(t).set("b", "x");
  await cluster.loseReply("INCR");
  const warned = once(process, "warning");
  await cluster.reset();
  const [{ name, message }] = await warned;
  assert.match(`${name}: ${message}`, /^InconclusiveWarning: the application met no fault/);
});
