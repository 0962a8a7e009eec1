// Jest and Mocha run several copies of this file, and each copy has its own key.
/* global describe, it */
const assert = require("node:assert");
const { basename } = require("node:path");
const { Cluster } = require("ioredis");

const key = basename(__filename);

describe("a counter", () => {
  it("has a name", () => assert(key));

  it("counts once", async () => {
    const redis = new Cluster(["n1:6379", "n2:6379"]).on("error", () => {});
    try {
      assert.strictEqual(await redis.incr(key), 1, "counted twice");
    } finally {
      redis.disconnect();
    }
  });
});
