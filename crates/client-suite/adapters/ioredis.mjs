// Adapter for the Cluster of ioredis, 4.0 and later. It takes the library from the current folder's project.
//
// Install: npm install ioredis
// Run:     rcsim test-client -- node ioredis.mjs

import { once } from "node:events";
import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const load = createRequire(`${process.cwd()}/`);
const { Cluster } = load("ioredis");
const { version } = load("ioredis/package.json");
const hasShardedSubscribers = version.localeCompare("5.6.0", "en", { numeric: true }) >= 0;

/** @type {any} */ let client;
/** @type {(options?: object) => any} */ let create;

/** @type {(line: object) => void} */
const write = (line) => void process.stdout.write(`${JSON.stringify(line)}\n`);
/** @type {(target: any, args: string[]) => any} */
const call = (target, [name, ...args]) => target[name.toLowerCase()](...args);
/** @type {(batch: any, commands: string[][]) => Promise<unknown[]>} */
const execute = async (batch, commands) => {
  for (const args of commands) call(batch, args);
  /** @type {[Error | null, unknown][]} */ const replies = await batch.exec();
  return replies.map(([error, reply]) => (error ? { error: String(error), traceback: error.stack } : reply));
};
/** @type {(channel: string, message: string) => void} */
const deliver = (channel, message) => write({ channel, message });

/** @type {Record<string, (request: any) => unknown>} */
const operations = {
  connect({ seeds, timeout_ms, replicas, password }) {
    const redisOptions = { connectTimeout: timeout_ms, commandTimeout: timeout_ms, password };
    const common = { redisOptions, slotsRefreshTimeout: timeout_ms, scaleReads: replicas ? "slave" : "master" };
    create = (options) => new Cluster(seeds, { ...common, ...options }).on("error", console.error);
    client = create().on("message", deliver);
    client.on("pmessage", (/** @type {string[]} */ ...words) => deliver(words[1], words[2]));
  },
  close: () => client.disconnect(),
  command: ({ args }) => call(client, args),
  call: ({ args }) => client.call(...args),
  // A pipeline of ioredis goes to one node, so each hash tag gets its own.
  /** @param {{commands: string[][]}} request */
  async pipeline({ commands }) {
    const tags = commands.map(([, key]) => /\{.+?\}/.exec(key)?.[0] ?? key);
    /** @type {Record<string, unknown[]>} */ const replies = {};
    const pipelines = [...new Set(tags)].map(async (tag) => {
      replies[tag] = await execute(
        client.pipeline(),
        commands.filter((_, index) => tags[index] === tag),
      );
    });
    await Promise.all(pipelines);
    return tags.map((tag) => replies[tag].shift());
  },
  transaction: ({ commands }) => execute(client.multi(), commands),
  script({ script, key, arg }) {
    if (!client[script]) client.defineCommand(script, { numberOfKeys: 1, lua: script });
    return client[script](key, arg);
  },
  blpop: ({ key, seconds }) => client.blpop(key, seconds),
  async scan({ match }) {
    if (client.status !== "ready") await once(client, "ready");
    const keys = [];
    for (const node of client.nodes("master")) for await (const page of node.scanStream({ match })) keys.push(...page);
    return keys;
  },
  subscribe: async ({ channel }) => void (await client.subscribe(channel)),
  psubscribe: async ({ channel }) => void (await client.psubscribe(channel)),
  unsubscribe: async ({ channel }) => void (await client.unsubscribe(channel)),
  sunsubscribe: async ({ channel }) => void (await client.sunsubscribe(channel)),
  async ssubscribe({ channel }) {
    // Only a new client can take this option. Subscriptions come before all other requests.
    if (!client.options.shardedSubscribers) {
      client.disconnect();
      client = create({ shardedSubscribers: true }).on("smessage", deliver);
    }
    await client.ssubscribe(channel);
  },
};

const workloads = ["commands", "replica-reads", "pipelines", "transactions", "scripts", "blocking-reads", "scans"];
workloads.push("raw-commands", "bursts", "password", "pub-sub", "patterns", "unsubscribes");
write({
  client: "ioredis",
  version,
  workloads: [...workloads, ...(hasShardedSubscribers ? ["sharded-pub-sub", "sharded-unsubscribes"] : [])],
  options: "shardedSubscribers for SSUBSCRIBE",
  resends: true, // see autoResendUnfulfilledCommands and retryDelayOnFailover in its README
  advice: {
    "recovers in master-hangs, master-cut-off": "slotsRefreshInterval: 1000",
    "subscriptions in master-hangs, master-cut-off":
      "slotsRefreshInterval: 1000 and shardedSubscriberHealthCheckInterval: 1000",
    "runs-once": "retryDelayOnFailover: 0",
  },
});
for await (const line of createInterface({ input: process.stdin })) {
  const { id, op, ...request } = JSON.parse(line);
  Promise.resolve(request)
    .then(operations[op])
    .then((result) => write({ id, result: result ?? null }))
    .catch((error) => write({ id, error: String(error), traceback: error?.stack }));
}
process.exit();
