// Adapter for createCluster of node-redis, 4.0 and later. It takes the library from the current folder's project.
//
// Install: npm install redis
// Run:     rcsim test-client -- node node_redis.mjs

import { createRequire } from "node:module";
import { createInterface } from "node:readline";

const load = createRequire(`${process.cwd()}/`);
const { createCluster, defineScript } = load("redis");
const { version } = load("redis/package.json");

/** @type {any} */ let client;
/** @type {object} */ let options;
/** @type {Map<string, Promise<any>>} Scripts are part of a client's options, so each has its own client. */
const scriptClients = new Map();

/** @type {(line: object) => void} */
const write = (line) => void process.stdout.write(`${JSON.stringify(line)}\n`);
/** @type {(message: string, channel: string) => void} */
const deliver = (message, channel) => write({ channel, message });
/** @type {(error: any) => string} The library's error classes set no name. */
const describe = (error) => (error?.name === "Error" ? `${error.constructor.name}: ${error.message}` : String(error));
/** @type {(target: any, args: string[]) => any} */
const call = (target, [name, ...args]) => target[name](...args);
/** @type {(scripts?: object) => Promise<any>} */
const open = async (scripts) => {
  const cluster = createCluster({ ...options, scripts });
  cluster.on("error", console.error);
  await cluster.connect();
  return cluster;
};
/** @type {(text: string) => object} */
const define = (text) =>
  defineScript({
    SCRIPT: text,
    NUMBER_OF_KEYS: 1,
    /** @type {(parser: any, key: string, arg: string) => void} */
    parseCommand: (parser, key, arg) => (parser.pushKey(key), parser.push(arg)),
    FIRST_KEY_INDEX: 0, // this and the next are for version 4
    transformArguments: (/** @type {string[]} */ ...args) => args,
  });

/** @type {Record<string, (request: any) => unknown>} */
const operations = {
  /** @param {{seeds: {host: string, port: number}[], timeout_ms: number, replicas: boolean, password?: string}} request */
  async connect({ seeds, timeout_ms, replicas, password }) {
    options = {
      rootNodes: seeds.map(({ host, port }) => ({ url: `redis://${host}:${port}` })),
      defaults: { socket: { connectTimeout: timeout_ms }, password },
      // Releases without rejectInFlight have no timeout for a command that has been sent.
      commandOptions: { timeout: timeout_ms, rejectInFlight: true },
      useReplicas: replicas,
    };
    scriptClients.clear();
    client = await open();
  },
  async close() {
    for await (const cluster of [client, ...scriptClients.values()])
      await (cluster.destroy ?? cluster.disconnect).call(cluster);
  },
  command: ({ args }) => call(client, args),
  call: ({ key, args }) => client.sendCommand(key ?? undefined, false, args),
  // The library pipelines the commands of one tick.
  /** @param {{commands: string[][]}} request */
  pipeline: ({ commands }) =>
    Promise.all(
      commands.map((args) => Promise.resolve(call(client, args)).catch((error) => ({ error: describe(error) }))),
    ),
  transaction: ({ key, commands }) => commands.reduce(call, client.multi(key)).exec(),
  async script({ script, key, arg }) {
    if (!scriptClients.has(script)) scriptClients.set(script, open({ run: define(script) }));
    return (await scriptClients.get(script)).run(key, String(arg));
  },
  async blpop({ key, seconds }) {
    const popped = await client.blPop(key, seconds);
    return popped && [popped.key, popped.element];
  },
  async scan({ match }) {
    const keys = [];
    const scanners = client.scanIterator
      ? [client]
      : client.getMasters().map((/** @type {any} */ node) => client.nodeClient?.(node) ?? node.client);
    for await (const scanner of scanners)
      for await (const page of scanner.scanIterator({ MATCH: match })) keys.push(page);
    return keys.flat();
  },
  subscribe: async ({ channel }) => void (await client.subscribe(channel, deliver)),
  ssubscribe: async ({ channel }) => void (await client.sSubscribe(channel, deliver)),
  psubscribe: async ({ channel }) => void (await client.pSubscribe(channel, deliver)),
  unsubscribe: async ({ channel }) => void (await client.unsubscribe(channel)),
  sunsubscribe: async ({ channel }) => void (await client.sUnsubscribe(channel)),
};

// Early releases have no pub/sub in a cluster. This client never connects.
const hasPubSub = "sSubscribe" in createCluster({ rootNodes: [] });
const workloads = ["commands", "replica-reads", "pipelines", "transactions", "scripts", "blocking-reads", "scans"];
const pubSub = ["pub-sub", "sharded-pub-sub", "patterns", "unsubscribes", "sharded-unsubscribes"];
const refresh = "topologyRefreshOnReconnectionAttemptStrategy: 500 (from 6.0)";
write({
  client: "node-redis",
  version,
  workloads: [...workloads, "raw-commands", "bursts", "password", ...(hasPubSub ? pubSub : [])],
  options: "rejectInFlight",
  advice: {
    recovers: refresh,
    subscriptions: `${refresh}; also pingInterval, socketTimeout and reconnectStrategy`,
  },
});
for await (const line of createInterface({ input: process.stdin })) {
  const { id, op, ...request } = JSON.parse(line);
  Promise.resolve(request)
    .then(operations[op])
    .then((result) => write({ id, result: result ?? null }))
    .catch((error) => write({ id, error: describe(error), traceback: error?.stack }));
}
process.exit();
