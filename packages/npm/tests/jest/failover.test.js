// Real clients in a failover, with jest. This one is CommonJS, as most suites of jest are.

const { setTimeout: sleep } = require("node:timers/promises");

const { Redis } = require("ioredis");
const { setupCluster } = require("rcsim/jest");
const { createCluster } = require("redis");

const cluster = setupCluster();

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
  await cluster.until("promoted");
  expect(await client.get("order")).toBe("paid");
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
  expect(await client.get("order")).toBeNull(); // the cluster is new for each test
  await client.set("order", "paid");
  await cluster.crash({ masterOf: "order" });
  await cluster.until("promoted");
  // It refuses what had waited for the old master.
  const order = await retried(() => client.get("order"));
  expect(order).toBe("paid");
  client.destroy();
});

test("fake timers of a test do not stop the cluster", async () => {
  jest.useFakeTimers();
  const other = await require("rcsim").startCluster({ masters: 5, replicas: 0 });
  expect(await other.nodes()).toHaveLength(5);
  await other.close();
  await expect(other.nodes()).rejects.toThrow("the cluster is closed; start another one");
  jest.useRealTimers();
});
