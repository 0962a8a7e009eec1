/** The options of a cluster, and the arguments of `rcsim serve` that they stand for. */

/** The cluster that is started: by default three masters with a replica each. */
export interface ClusterOptions {
  /** A scenario file, the name of a scenario of `rcsim list scenarios`, or a scenario as an object. */
  scenario?: string | object;
  /** The number of masters. */
  masters?: number;
  /** The number of replicas of each master. */
  replicas?: number;
  /** What is simulated, such as `"redis-7.0"` or `"valkey-8.1"`. */
  version?: string;
  /** What a redis.conf would have, such as `{ "cluster-node-timeout": "2s" }`. */
  settings?: Record<string, string | number>;
  /** Any other values of the scenario by their path, such as `{ "network.latency": "2ms" }`. */
  set?: Record<string, unknown>;
  /** Chooses what chance does in the cluster. */
  seed?: number | bigint;
  /** Virtual seconds for each real one. With 0 time passes only while a client waits, and in `advance` and `until`. */
  speed?: number;
  /** The port of the first node; the others follow. 0, the default, takes any free ports. */
  port?: number;
  /**
   * The clock of the nodes. It starts at the `"real"` date, or with speed 0 at a `"fixed"` one, and then follows virtual
   * time. With `"machine"`, keys always expire by the clock of this machine.
   */
  date?: "real" | "fixed" | "machine";
}

export function serverArguments(options: ClusterOptions): { arguments: string[]; scenario: string | undefined } {
  const { scenario, masters, replicas, version, settings = {}, set = {}, seed, speed = 1, port = 0, date } = options;
  const values = {
    "cluster.masters": masters,
    "cluster.replicas": replicas,
    "cluster.version": version,
    ...Object.fromEntries(Object.entries(settings).map(([name, value]) => [`cluster.settings.${name}`, value])),
    ...set,
  };
  const words = [`--speed=${String(speed)}`, `--port=${String(port)}`];
  for (const [path, value] of Object.entries(values)) {
    if (value !== undefined) {
      words.push(`--set=${path}=${typeof value === "string" ? value : JSON.stringify(value)}`);
    }
  }
  if (seed !== undefined) {
    words.push(`--seed=${String(seed)}`);
  }
  if (date !== undefined) {
    words.push(`--date=${date}`);
  }
  if (typeof scenario === "string") {
    words.push("--", scenario);
  }
  return { arguments: words, scenario: typeof scenario === "object" ? JSON.stringify(scenario) : undefined };
}
