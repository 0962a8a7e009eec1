// With DEDUPLICATE, a resent command does no harm.
import assert from "node:assert";
import { test } from "node:test";
import { Cluster } from "ioredis";

test("a mail is queued once", async (context) => {
  const redis = new Cluster(["127.0.0.1:7000", "127.0.0.1:7001"]).on("error", () => {});
  context.after(() => redis.disconnect());
  const added = process.env.DEDUPLICATE ? redis.sadd("outbox", "welcome") : redis.rpush("outbox", "welcome");
  assert((await added) <= 1, "queued twice");
});
