// Jest and Mocha run several copies of this file, and each copy has its own key and its own client.
// The variable FLAW chooses a variant.
/* global describe, it */
const assert = require("node:assert");
const { basename } = require("node:path");
const { setTimeout: sleep } = require("node:timers/promises");
const { Cluster } = require("ioredis");

const key = basename(__filename);
const redis = new Cluster(["n1:6379", "n2:6379"]).on("error", () => {});
const afterAll = globalThis.afterAll ?? globalThis.after;

describe("a counter", () => {
  let isBusy = false;

  afterAll(async () => {
    while (isBusy && process.env.FLAW === "stays-busy") {
      await sleep(1000);
    }
    redis.disconnect();
  });

  it("has a name", () => assert(key));

  it("counts once", async () => {
    isBusy = true;
    await redis.del(key);
    assert.strictEqual(await redis.incr(key), 1, "counted twice");
    isBusy = false;
  });

  it("keeps its count", async () => assert.strictEqual(await redis.get(key), "1", "a later test"));
});
