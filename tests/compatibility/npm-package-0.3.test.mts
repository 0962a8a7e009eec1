// Uses every name and option that release 0.3 added to the npm package.

import assert from "node:assert/strict";
import { test } from "node:test";

import {
  type Activity,
  type ClusterOptions,
  type InjectOptions,
  type LostWrite,
  type NewAddress,
  type Rollout,
  type RolloutOptions,
  type Step,
  startCluster,
} from "rcsim";
import { type Fault, type FaultOptions, KINDS, type SituationOptions, applyFault, faults, situations, startFault } from "rcsim/fast-check";

// Users build these values by literals, so a new required property breaks them.
const options: ClusterOptions = { speed: 0, date: "fixed", settings: { "cluster-node-timeout": "1s" } };
const injection: InjectOptions = { node: "n1", command: "GET", key: "b", nth: 2, count: 3 };
const idle: Activity = { node: "n1", connections: 0, openConnections: 0, commands: {}, errors: {}, topologyRequests: 0, lostReplies: 0 };
const fault: Fault = { kind: "crash", node: "n6", length: 1000 };
export const dates: ClusterOptions["date"][] = ["real", "machine"];
export const steps: Step[] = (["seamless", "full", "partial", "none"] as const).map((service) => ({ says: "", service }));
export const lost: LostWrite = {
  key: "",
  keyBytes: new Uint8Array(),
  database: 0,
  command: "SET",
  time: 0,
  node: "n1",
  cause: "",
  why: "",
  remedies: [],
};
export const rollouts: RolloutOptions[] = [
  { nodes: "all", order: "ordinal", disk: "empty", address: "new", ready: "started" },
  { order: "replicas-first", address: "reused", ready: "cluster-ok" },
  { order: "failover-first", ready: { sh: "true", every: "1s", timeout: "1s" } },
  { ready: "healthy" },
];

await test("nodes go down and return, also at other addresses", async () => {
  await using cluster = await startCluster(options);
  for (const kind of ["crash", "stop", "powerOff"] as const) {
    await cluster[kind]("n4", { for: 1000 });
    await cluster.advance(3000);
    assert.ok((await cluster.node("n4")).alive, kind);
  }
  await cluster.reboot("n5");
  await cluster.cut("n1", "n2", { for: 100 });
  const { port } = await cluster.node("n4");
  await cluster.crash("n4", "n5", "n6");
  await cluster.startNodeAt("n4", { address: "new" } satisfies NewAddress);
  await cluster.startNodeAt("n5", { oldAddressOf: "n4" });
  await cluster.startNodes("n6");
  assert.equal((await cluster.node("n5")).port, port);
  assert.deepEqual(await cluster.seedAddress(), await cluster.seedAddress({ masterOf: "b" }));
});

await test("operations change the cluster", async () => {
  await using cluster = await startCluster({ ...options, version: "redis-7.0" });
  await cluster.reshard("n1", "n2", 1);
  await cluster.moveSlot({ key: "b" }, "n2", { half: true });
  await cluster.moveSlot(3300, "n2");
  await cluster.advance("15s");
  await cluster.failover({ masterOf: "b" }, { mode: "force" });
  assert.equal((await cluster.masterOf("b")).name, "n5");
  await cluster.removeNode(await cluster.addNode({ replicaOf: "n1" }));
  await cluster.removeShard(await cluster.addShard());
  assert.equal((await cluster.nodes()).length, 6);
  const rollout: Rollout = await cluster.rollout({
    nodes: ["n4"],
    order: "listed",
    preStop: "redis-cli ping",
    grace: "5s",
    away: 1000,
    disk: "kept",
    address: "same",
    version: "redis-7.4",
    settings: { hz: 20 },
    ready: "synced",
    minReady: 100,
    wait: false,
  });
  assert.equal(await rollout.done(), false);
  await rollout.wait();
  assert.match(await cluster.cli("-h n1 PING"), /PONG/);
});

await test("faults of replies and connections are accepted", async () => {
  await using cluster = await startCluster(options);
  for (const kind of ["killConnections", "resetConnections", "truncateReplies", "splitReplies"] as const) {
    await cluster[kind]("n2", { masterOf: "b" });
  }
  await cluster.dropConnections("n1", { after: 2 });
  await cluster.loseReply("INCR", { key: "b", nth: 2 });
  await cluster.injectReply("-TRYAGAIN later", injection);
  await cluster.announceIpv6();
  const { n1 } = await cluster.activity();
  assert.deepEqual(n1, { ...n1, ...idle });
  assert.deepEqual(await cluster.lostWrites(), []);
});

await test("faults and situations are drawn and played", async () => {
  await using cluster = await startCluster(options);
  const someFaults: FaultOptions = { nodes: ["n1"], kinds: KINDS, longest: 100, maxLength: 1 };
  const someSituations: SituationOptions = { exclude: ["idle"], seedAddress: true, maxLength: 1 };
  assert.ok(faults(someFaults).canShrinkWithoutContext([]));
  assert.ok(situations(someSituations).canShrinkWithoutContext(["healthy"]));
  assert.ok("healthy" in (await cluster.situations()));
  assert.equal((await cluster.situation("healthy", "a").next()).value?.service, "seamless");
  await applyFault(cluster, { ...fault, node: "n5" });
  await startFault(cluster, fault);
  assert.equal((await cluster.node("n6")).alive, false);
});
