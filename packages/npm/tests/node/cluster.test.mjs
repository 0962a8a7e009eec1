// What the package promises beside a failover.

import assert from "node:assert/strict";
import { spawn, spawnSync } from "node:child_process";
import { once } from "node:events";
import { cpSync, mkdirSync, mkdtempSync, readFileSync, rmSync, writeFileSync } from "node:fs";
import { createRequire } from "node:module";
import { connect } from "node:net";
import { tmpdir } from "node:os";
import { basename, dirname, join } from "node:path";
import { describe, test } from "node:test";
import { setTimeout as sleep } from "node:timers/promises";

import { Redis } from "ioredis";
import { NotReachedError, OrderError, ServerError, findBinary, keySlot, startCluster } from "rcsim";
import { setupCluster } from "rcsim/node-test";

/** Whether something listens on a port of this machine. */
async function listens(port) {
  const socket = connect(port, "127.0.0.1");
  try {
    await once(socket, "connect");
    return true;
  } catch {
    return false;
  } finally {
    socket.destroy();
  }
}

describe("a cluster", () => {
  const cluster = setupCluster({ speed: 0, settings: { "cluster-node-timeout": "2s" } });

  test("has nodes, a time, events and a story", async () => {
    const names = (await cluster.nodes()).map((node) => node.name);
    assert.deepEqual(names, ["n1", "n2", "n3", "n4", "n5", "n6"]);
    const { name, ...n4 } = await cluster.node("n4");
    assert.deepEqual([name, n4.role, n4.master, n4.slots, n4.port], ["n4", "replica", "n1", [], cluster.startupNodes[3].port]);
    assert.deepEqual((await cluster.node("n1")).slots, [[0, 5460]]);
    const before = await cluster.time();
    await cluster.crash("n1");
    await cluster.until("promoted", { within: 20_000 });
    await cluster.advance(1500);
    assert.ok((await cluster.time()) >= before + 3500);
    const [promoted] = await cluster.events("promoted");
    assert.deepEqual([promoted.node, promoted.details.old_master], ["n4", "n1"]);
    assert.match(await cluster.story(), /n1 +is killed[^]*n4 +becomes master/);
    await cluster.reset();
    assert.deepEqual(await cluster.events(), []);
  });

  test("reboots a running node, and cuts one direction", async () => {
    await cluster.reboot("n4");
    assert.equal((await cluster.node("n4")).role, "replica");
    await cluster.cut("n1", "n2", { for: "60s" });
    await cluster.until("pfail");
    assert.deepEqual((await cluster.events("pfail")).filter(({ node }) => node !== "n1" && node !== "n2"), []);
  });

  test("takes all orders", async () => {
    await cluster.stop("n1");
    await cluster.advance("1s");
    await cluster.restart("n1");
    await cluster.powerOff({ replicaOf: "order" });
    await cluster.heal();
    await cluster.pause("n2", { for: "1s" });
    assert.equal((await cluster.node("n2")).role, "paused");
    await cluster.advance("2s");
    assert.equal((await cluster.node("n2")).role, "master");
    await cluster.pause(await cluster.node("n2"));
    await cluster.resume("n2");
    await cluster.partition("n3", { for: 500 });
    await cluster.heal();
    assert.equal(await cluster.order({ slow: { node: "n2", loop: "80ms" } }), "OK");
    assert.match(await cluster.order("help"), /RCSIM <order>/);
    assert.match(await cluster.order("crash n1 n1"), /^OK/);
  });

  test("finds the master of a key with any text", async () => {
    const client = new Redis.Cluster(cluster.startupNodes);
    const keys = ["a b", "a}b", "{}{a}", 'say "{hi}"', "größe ✓", "{user 1}:x", "\\", "", Buffer.from([0, 255, 13, 10])];
    for (const key of keys) {
      assert.equal(keySlot(key), await client.cluster("KEYSLOT", key), `slot of ${JSON.stringify(key)}`);
    }
    client.disconnect();
    for (const key of keys.slice(0, 3)) {
      const master = await cluster.masterOf(key);
      await cluster.crash({ masterOf: key });
      assert.equal((await cluster.node(master.name)).alive, false);
      await assert.rejects(cluster.masterOf(key), /no living node has slot \d+, that of the key; wait for a failover/);
      await cluster.reset();
    }
  });

  test("refuses an order with the reason, the place and the next step", async () => {
    await assert.rejects(cluster.crash("n9"), (error) => {
      assert.ok(error instanceof OrderError);
      assert.match(error.message, /^{"crash":\["n9"\]}: there is no node or client "n9"; the nodes are n1 to n6/);
      assert.match(error.stack.split("\n")[1], /cluster\.test\.mjs:\d+/);
      return true;
    });
    await assert.rejects(cluster.until("promoted", { within: "1s" }), NotReachedError);
    await assert.rejects(cluster.until("promotd"), /did you mean "promoted"/);
    await assert.rejects(cluster.node("n9"), /there is no node "n9"; the nodes are n1, n2/);
    await assert.rejects(cluster.crash({ master_of: "order" }), TypeError);
    await assert.rejects(cluster.crash(), TypeError);
  });

  test("warns of a fault without effect", async () => {
    const warned = once(process, "warning");
    await cluster.crash("n1");
    await cluster.crash("n1");
    const [warning] = await warned;
    assert.deepEqual([warning.name, warning.message], ["NoEffectWarning", "OK, but nothing has changed: n1 is down already"]);
    assert.match(warning.detail, /cluster\.test\.mjs:\d+/);
  });
});

test("CommonJS gets the same module", () => {
  assert.equal(createRequire(import.meta.url)("rcsim").startCluster, startCluster);
});

test("a scenario is a name or an object, and has options", async () => {
  for (const scenario of [undefined, { name: "mine", until: "60s" }]) {
    const cluster = await startCluster({ scenario, masters: 4, replicas: 0, seed: 7, speed: 0, version: "valkey-8.1" });
    assert.equal((await cluster.nodes()).length, 4);
    await cluster[Symbol.asyncDispose]();
  }
});

test("a server that does not start says why", async () => {
  await assert.rejects(startCluster({ masters: 0 }), (error) => {
    assert.ok(error instanceof ServerError);
    assert.match(error.message, /did not start \(exit code 2\): its last output was[^]*masters/);
    assert.match(error.stack, /cluster\.test\.mjs:\d+/);
    return true;
  });
  process.env.RCSIM_BINARY = "/nowhere/rcsim";
  try {
    await assert.rejects(startCluster(), /\/nowhere\/rcsim cannot be started: .*ENOENT.*RCSIM_BINARY/);
  } finally {
    delete process.env.RCSIM_BINARY;
  }
});

test("a platform without a binary is named", (context) => {
  const arch = Object.getOwnPropertyDescriptor(process, "arch");
  context.after(() => Object.defineProperty(process, "arch", arch));
  Object.defineProperty(process, "arch", { ...arch, value: "abacus" });
  assert.throws(findBinary, /no rcsim for \w+-abacus, only for \w+-\w+; released packages .* clone .* set RCSIM_BINARY/);
});

test("a binary for another C library is named", { skip: process.platform !== "linux" }, (context) => {
  const folder = mkdtempSync(join(tmpdir(), "rcsim-test-"));
  context.after(() => rmSync(folder, { recursive: true }));
  const platform = dirname(findBinary());
  cpSync(join(platform, "..", "..", "dist"), join(folder, "dist"), { recursive: true });
  const binary = join(folder, "binaries", basename(platform), "rcsim");
  mkdirSync(dirname(binary), { recursive: true });
  const copy = createRequire(import.meta.url)(join(folder, "dist", "binary.js"));
  const bytes = readFileSync(findBinary());
  writeFileSync(binary, bytes);
  assert.equal(copy.findBinary(), binary);
  bytes.write("/ld-other", bytes.indexOf("/ld-linux"));
  writeFileSync(binary, bytes);
  assert.throws(copy.findBinary, /cannot start, because it needs \S+ld-other\S+; .* musl .* set RCSIM_BINARY/);
});

test("a server that has ended is named as the cause, with its last output", async (context) => {
  const folder = mkdtempSync(join(tmpdir(), "rcsim-test-"));
  const [script, pidFile] = [join(folder, "rcsim"), join(folder, "pid")];
  writeFileSync(script, `#!/bin/sh\necho $$ > '${pidFile}'\necho 'the last words' >&2\nexec '${findBinary()}' "$@"\n`, { mode: 0o755 });
  process.env.RCSIM_BINARY = script;
  context.after(() => {
    delete process.env.RCSIM_BINARY;
    rmSync(folder, { recursive: true });
  });
  const cluster = await startCluster();
  const waiting = cluster.advance("10000h");
  process.kill(Number(readFileSync(pidFile, "utf8")), "SIGKILL");
  for (const order of [waiting, cluster.nodes()]) {
    await assert.rejects(order, (error) => {
      assert.ok(error instanceof ServerError);
      assert.match(error.message, /^rcsim serve has ended \(SIGKILL\): its last output was\n {2}the last words$/);
      return true;
    });
  }
  await cluster.close();
});

test("a cluster that is closed says so", async () => {
  const cluster = await startCluster();
  const refused = assert.rejects(cluster.advance("10000h"), /the cluster is closed; start another one/);
  await cluster.close();
  await refused;
  assert.equal(await listens(cluster.port), false);
  await cluster.close();
});

/** Runs a program that starts a cluster and prints its port; returns it when the port is printed. */
async function runner(rest) {
  const program = `import { startCluster } from "rcsim";
    const cluster = await startCluster();
    console.log(cluster.port);
    ${rest}`;
  const child = spawn(process.execPath, ["--input-type=module", "--eval", program], { stdio: ["ignore", "pipe", "inherit"] });
  const ended = once(child, "exit");
  const [port] = await once(child.stdout.setEncoding("utf8"), "data");
  return { child, ended, port: Number(port) };
}

async function isGone(port) {
  for (let polls = 0; polls < 1200; polls += 1) {
    if (!(await listens(port))) {
      return true;
    }
    await sleep(50);
  }
  return false;
}

test("the server ends with a runner that is killed", async () => {
  const { child, ended, port } = await runner("setInterval(() => undefined, 1000);");
  assert.equal(await listens(port), true);
  child.kill("SIGKILL");
  await ended;
  assert.equal(await isGone(port), true);
});

test("a cluster that nobody closed does not keep node from ending", async () => {
  const { ended, port } = await runner("await cluster.advance('1s');");
  assert.deepEqual(await ended, [0, null]);
  assert.equal(await isGone(port), true);
});

test("the command runs the binary", () => {
  const options = { encoding: "utf8" };
  const version = spawnSync("npx", ["rcsim", "--version"], options);
  assert.match(version.stdout, /^rcsim \d/);
  const refused = spawnSync("npx", ["rcsim", "run", "nowhere.json"], options);
  assert.equal(refused.status, 2);
  const elsewhere = spawnSync("npx", ["rcsim"], { ...options, env: { ...process.env, RCSIM_BINARY: "/nowhere" } });
  assert.deepEqual([elsewhere.status, elsewhere.stderr.includes("/nowhere cannot be started")], [2, true]);
});

test("the binary ends with a launcher that is killed", { skip: process.platform !== "linux" }, async () => {
  const launcher = join(createRequire(import.meta.url).resolve("rcsim/package.json"), "../dist/command.js");
  const child = spawn(process.execPath, [launcher, "lab", "--port", "0"], { stdio: ["ignore", "pipe", "inherit"] });
  const [printed] = await once(child.stdout.setEncoding("utf8"), "data");
  const port = Number(/127\.0\.0\.1:(\d+)/.exec(printed)[1]);
  assert.equal(await listens(port), true);
  child.kill("SIGKILL");
  child.stdout.destroy();
  assert.equal(await isGone(port), true);
});

test("addresses follow nodes that move, join and leave", async (t) => {
  const own = await startCluster({ speed: 0 });
  t.after(() => own.close());
  const first = own.startupNodes;
  await own.crash("n1");
  await own.startNodeAt("n1", { address: "new" });
  assert.notEqual(own.port, first[0].port);
  await own.crash("n4");
  await own.startNodeAt("n4", { oldAddressOf: "n1" });
  assert.deepEqual(own.startupNodes[3], first[0]);
  await own.advance("10s");
  assert.equal((await own.addNode({ replicaOf: "n2" })).master, "n2");
  await own.removeNode("n5");
  await own.removeShard(await own.addShard());
  assert.deepEqual((await own.nodes()).map(({ host, port }) => ({ host, port })), own.startupNodes);
  await own.reset();
  assert.deepEqual(own.startupNodes, first);
  await own.pause("n1");
  await own.until("promoted");
  assert.equal((await own.masterOf("b")).name, "n4");
});

test("a client meets faults, and its activity is counted", async (t) => {
  const own = await startCluster({ speed: 0 });
  const client = new Redis(await own.seedAddress({ masterOf: "b" }));
  t.after(() => own.close().finally(() => client.disconnect()));
  await own.injectReply("-TRYAGAIN later", { node: "n1", count: 1 });
  await assert.rejects(client.get("b"), /TRYAGAIN later/);
  await own.loseReply("*", { key: "b" });
  assert.equal(await client.incr("b"), 2, "ioredis sends it again");
  await own.moveSlot({ key: "b" }, "n2", { half: true });
  await assert.rejects(client.get("b"), /ASK 3300/);
  await own.killConnections("all");
  await client.ping();
  const { n1 } = await own.activity();
  assert.deepEqual([n1.connections, n1.openConnections, n1.lostReplies, n1.errors.ASK], [3, 1, 1, 1]);
});

test("connections break in several ways", async (t) => {
  const own = await startCluster({ speed: 0 });
  t.after(() => own.close());
  const socket = connect(own.port, own.host);
  socket.write("PING\r\n");
  await once(socket, "data");
  await own.truncateReplies({ masterOf: "b" });
  const [[error]] = await Promise.all([once(socket, "error"), own.resetConnections("n1")]);
  assert.equal(error.code, "ECONNRESET");
  await own.splitReplies("n2");
  await own.dropConnections("n3", { after: 2 });
  assert.match(await own.story(), /next reply on each connection to n1.*n2 in pieces.*to n3 after 2 commands/s);
});
