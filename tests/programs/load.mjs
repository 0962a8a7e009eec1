// usage: load.mjs SECONDS
// Eight workers share a client, and make about 80 requests a second. Fails if a worker's last request fails.
import { randomUUID } from "node:crypto";
import { setTimeout as sleep } from "node:timers/promises";
import { Cluster } from "ioredis";

const redisOptions = { commandTimeout: 500, connectTimeout: 500 };
const client = new Cluster((process.env.RCSIM_NODES ?? "").split(","), { redisOptions }).on("error", () => {});
await client.ping();
const end = Date.now() + 1000 * Number(process.argv[2]);
const outcomes = { ok: 0, failed: 0 };

async function work() {
  let isOk = true;
  while (Date.now() < end) {
    isOk = await client.incr(`key${Math.floor(Math.random() * 50)}`).then(Boolean, () => false);
    outcomes[isOk ? "ok" : "failed"]++;
    await sleep(Math.random() * 200);
  }
  return isOk;
}

const last = await Promise.all(Array.from({ length: 8 }, work));
// The other values differ between two runs unless the clock, the heap and all randomness follow from the seed.
console.log(outcomes, Date.now(), Math.random(), randomUUID(), process.memoryUsage().heapUsed);
process.exit(last.every(Boolean) ? 0 : 1);
