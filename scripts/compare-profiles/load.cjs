// Usage: load.cjs ioredis|node-redis RATE SECONDS
// Starts RATE increments a second with a library's default settings, and prints when each began and how it ended.
const { setTimeout: sleep } = require("node:timers/promises");

const library = process.argv[2];
const rate = Number(process.argv[3]);
const seconds = Number(process.argv[4]);
const nodes = (process.env.RCSIM_NODES ?? "").split(",").map((node) => `redis://${node}`);
const start = Date.now();

/**
 * Prints one line of the log that compare-profiles.py reads.
 * @param {string} word
 * @param {number} number
 */
function note(word, number) {
  console.log(`request ${number} ${word} ${(Date.now() - start) / 1000}`);
}

/** @returns {Promise<{ incr(key: string): Promise<unknown> }>} */
async function connect() {
  if (library === "ioredis") {
    const client = new (require("ioredis").Cluster)(nodes);
    client.on("error", () => {});
    await client.ping();
    return client;
  }
  const client = require("redis").createCluster({ rootNodes: nodes.map((url) => ({ url })) });
  client.on("error", () => {});
  return client.connect();
}

async function main() {
  const client = await connect();
  for (let number = 0; number < rate * seconds; number++) {
    note("began", number);
    client.incr(`app:${Math.floor(Math.random() * 100)}`).then(
      () => note("served", number),
      () => note("failed", number),
    );
    await sleep(Math.max(0, start + ((number + 1) * 1000) / rate - Date.now()));
  }
  process.exit(0);
}

void main();
