/** A simulated cluster for a test. */

import { Refusal } from "./connection.js";
import { CallPlace, NotReachedError, OrderError, RcsimError } from "./errors.js";
import {
  type Activity,
  type Address,
  type ClusterEvent,
  type ClusterNode,
  type Description,
  type Key,
  keySlot,
  type LostWrite,
  readActivity,
  readEvents,
  readLostWrites,
  readNodes,
  type Step,
} from "./node.js";
import { type ClusterOptions, serverArguments } from "./options.js";
import { resolvesWithin } from "./real-time.js";
import { Server } from "./server.js";
import { type Lasting, nameOf, readTargets, type Span, spanText, type Target } from "./target.js";
import { Worker } from "./worker.js";

/** How nodes are restarted one after the other: the keys of `rollout` in a scenario. */
export interface RolloutOptions {
  /** Names, or a zone such as `"zone:a"`; by default all nodes. */
  nodes?: string | string[];
  order?: "ordinal" | "listed" | "replicas-first" | "failover-first";
  /** A script that runs before each node gets its SIGTERM. */
  preStop?: string;
  grace?: Span;
  /** The time from the end of a process to the start of the next one. */
  away?: Span;
  disk?: "kept" | "empty";
  /** Whether each node gets a new port, or that of the node before it. */
  address?: "same" | "new" | "reused";
  version?: string;
  settings?: Record<string, string | number>;
  /** What must hold after a restart, before the next node is stopped. */
  ready?: "started" | "cluster-ok" | "synced" | "healthy" | { sh: string; every?: string; timeout?: string };
  minReady?: Span;
  /** With `false` the rollout only begins, and takes its virtual time while clients work. */
  wait?: boolean;
}

/** The port that starting nodes get: a new one, or the old one of a node. If that node is down, the two swap. */
export type NewAddress = { address: "new" } | { oldAddressOf: string | ClusterNode };

/** The commands that get an injected reply. */
export interface InjectOptions {
  /** By default any node. */
  node?: Target;
  /** Its name; by default any command with keys. */
  command?: string;
  /** An argument that the command must have. */
  key?: string;
  /** The first matching command that gets the reply. */
  nth?: number;
  /** How many get it; by default one. */
  count?: number;
}

/** A rollout that has begun. */
export interface Rollout {
  /** Whether its last node is ready. It lets no time pass. */
  done(): Promise<boolean>;
  /** Lets virtual time pass until it is done; rejects with a `NotReachedError` if it has stalled. */
  wait(): Promise<void>;
}

/** An element of the reply to `RCSIM situation`. */
type ScriptedStep = Step & { orders: string[]; holds_ms: number[] };

/** The real time for which the end of a test waits for the warnings of a server that may be stuck. */
const WARNINGS_LIMIT_MS = 2_000;
/** The virtual time that a program or a rollout may take while a test waits for it. */
const END_LIMIT = "10min";
/** Orders after which the addresses of the nodes may change, at once or later. */
const CHANGES_ADDRESSES = /address|add-|remove-/i;

/**
 * A cluster of simulated nodes with real ports on this machine. It is empty again after `reset`, and ends with `close`,
 * at the end of the scope of `await using`, or with this process.
 */
export class Cluster implements AsyncDisposable {
  readonly #options: ClusterOptions;
  /** Where the test asks for the cluster. */
  readonly #place = new CallPlace();
  #running: { server: Server; startupNodes: readonly Address[] } | undefined;

  /** The number of entries that this object has named. */
  #namedEntries = 0;
  #addressesMayChange: boolean;
  readonly #reportedWarnings = new Set<string>();

  /** @internal */
  constructor(options: ClusterOptions = {}) {
    this.#options = options;
    this.#addressesMayChange = options.scenario !== undefined || options.set !== undefined;
  }

  /** @internal */
  async start(): Promise<this> {
    const { server, description } = await Server.start(serverArguments(this.#options)).catch((error: unknown) => {
      throw error instanceof RcsimError ? this.#place.giveTo(error) : error;
    });
    this.#running = { server, startupNodes: addressesOf(description) };
    return this;
  }

  /** Ends the cluster, and emits its `warnings`. */
  async close(): Promise<void> {
    await this.#emitWarnings();
    await this.#running?.server.close();
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.close();
  }

  /** Makes a new cluster, as at the start, on the same ports. Connections to nodes are closed. */
  async reset(): Promise<void> {
    await this.#emitWarnings();
    await this.#order("reset");
    this.#reportedWarnings.clear();
  }

  // ---- addresses ---------------------------------------------------------------------------------------------------

  /** The address of every node, as of the last call of a method: `new Redis.Cluster(cluster.startupNodes)`. */
  get startupNodes(): Address[] {
    return this.#started.startupNodes.map((address) => ({ ...address }));
  }

  /** The URLs of all nodes. */
  get urls(): string[] {
    return this.startupNodes.map(({ host, port }) => `redis://${host}:${String(port)}`);
  }

  /** The URL of the first node. */
  get url(): string {
    return this.urls[0] ?? "";
  }

  /** The host of all nodes. */
  get host(): string {
    return this.startupNodes[0]?.host ?? "";
  }

  /** The port of the first node. */
  get port(): number {
    return this.startupNodes[0]?.port ?? 0;
  }

  /**
   * A further, stable address whose new connections lead to this node, or without one to any that runs. It stands for a
   * DNS name or a load balancer. Each call returns the same address, and changes where it leads.
   */
  async seedAddress(target: Target = "any"): Promise<Address> {
    const address = await this.#order(`seed ${nameOf(target)}`);
    const colon = address.lastIndexOf(":");
    return { host: address.slice(0, colon), port: Number(address.slice(colon + 1)) };
  }

  // ---- faults ------------------------------------------------------------------------------------------------------

  /** Kills processes, as by `kill -9`. With `{ for: "5s" }` they start again. */
  async crash(...targets: (Target | Lasting)[]): Promise<void> {
    await this.#break("crash", targets);
  }

  /** Ends processes in an orderly way, as by SIGTERM. With `{ for: "5s" }` they start again. */
  async stop(...targets: (Target | Lasting)[]): Promise<void> {
    await this.#break("stop", targets);
  }

  /** Takes the power from machines: what is not yet on the disk is lost. With `{ for: "5s" }` they start again. */
  async powerOff(...targets: (Target | Lasting)[]): Promise<void> {
    await this.#break("power-off", targets);
  }

  /** Stops processes as by SIGSTOP, until `resume`, or for a while: `pause("n1", { for: "5s" })`. */
  async pause(...targets: (Target | Lasting)[]): Promise<void> {
    await this.#break("pause", targets);
  }

  /** Lets processes go on that were paused. */
  async resume(...targets: Target[]): Promise<void> {
    await this.#break("resume", targets);
  }

  /** Starts nodes that are down. Unlike `restart` in a scenario, it also reboots nodes that are running. */
  async restart(...targets: Target[]): Promise<void> {
    await this.#act(["reboot", ...readTargets(targets).names].join(" "));
  }

  /** Stops running nodes with SIGTERM, then starts all the given nodes. The same as `RCSIM reboot`. */
  async reboot(...targets: Target[]): Promise<void> {
    await this.#act(["reboot", ...readTargets(targets).names].join(" "));
  }

  /** Starts nodes that are down, and leaves running nodes alone. The same as `restart` in a scenario. */
  async startNodes(...targets: Target[]): Promise<void> {
    await this.#break("restart", targets);
  }

  /** Starts a node that is down at another port; the old one then refuses connections. */
  async startNodeAt(target: Target, where: NewAddress): Promise<void> {
    const address = "address" in where ? where : { "old-address-of": nameOf(where.oldAddressOf) };
    await this.#act({ restart: nameOf(target), ...address });
  }

  /**
   * Cuts these nodes off from all others, until `heal`, or for a while: `partition("n1", { for: "5s" })`. Clients are on
   * the side of the others; `"guests"` among the targets takes them to this side.
   */
  async partition(...targets: (Target | Lasting)[]): Promise<void> {
    await this.#break("partition", targets);
  }

  /** Drops all packets from `source` to `target`, until `heal` or for a while. The other direction stays open. */
  async cut(source: Target, target: Target, options?: Lasting): Promise<void> {
    const { names, lasting } = readTargets(options ? [source, target, options] : [source, target]);
    await this.#act({ cut: { from: names[0], to: names[1] }, ...lasting });
  }

  /** Ends all partitions, cuts and network faults, and the faults that last until `heal`. */
  async heal(): Promise<void> {
    await this.#act({ heal: true });
  }

  /**
   * Lets a node execute the next such command, and then closes the connection instead of passing on the reply. The
   * command `"*"` is any write; `key` is then the beginning of its key.
   */
  async loseReply(command: string, which: { key?: string; nth?: number } = {}): Promise<void> {
    const { key, ...others } = which;
    await this.#act({ when: { command, [command === "*" ? "key-prefix" : "key"]: key, ...others }, "lose-reply": true });
  }

  /** Answers the next such commands with a reply in RESP, such as `"-TRYAGAIN later"`, and does not execute them. */
  async injectReply(reply: string, { node, command = "*", key, nth, count }: InjectOptions = {}): Promise<void> {
    await this.#act({ when: { command, key, nth }, reply, count, node: node === undefined ? node : nameOf(node) });
  }

  /** Closes the connections of real clients to these nodes, or to `"all"`. */
  async killConnections(...targets: Target[]): Promise<void> {
    await this.#act(["kill-connections", ...readTargets(targets).names].join(" "));
  }

  /** The same by a TCP reset. */
  async resetConnections(...targets: Target[]): Promise<void> {
    await this.#act(["kill-connections", ...readTargets(targets).names, "rst"].join(" "));
  }

  /** Breaks each open connection to these nodes in the middle of its next reply. */
  async truncateReplies(...targets: Target[]): Promise<void> {
    await this.#act(["truncate-replies", ...readTargets(targets).names].join(" "));
  }

  /** Delivers the replies of these nodes in pieces, until `heal`. */
  async splitReplies(...targets: Target[]): Promise<void> {
    await this.#act(["split-replies", ...readTargets(targets).names].join(" "));
  }

  /** Makes these nodes close each new connection `after` so many commands, until `heal`. */
  async dropConnections(target: Target, { after = 0 }: { after?: number } = {}): Promise<void> {
    await this.#act(`drop-connections ${nameOf(target)} ${String(after)}`);
  }

  /** Shows real clients the nodes at `::ffff:127.0.0.1`, until `heal`. */
  async announceIpv6(): Promise<void> {
    await this.#act("announce-ipv6");
  }

  /**
   * Plays a situation on the shard of a key, and yields after each step so that the test can use its client:
   * `for await (const step of cluster.situation("master-crashes", "order"))`. Afterwards the cluster is whole again.
   * A fault lasts only as long as the loop's body; `play` holds it for an application that keeps working.
   *
   * @throws OrderError if there is no such situation, or this cluster lacks something for it, such as a replica.
   */
  async *situation(name: string, key = "b"): AsyncGenerator<Step, void> {
    for (const { says, service, orders } of await this.#steps(name, key)) {
      for (const order of orders) {
        await this.#order(order);
      }
      yield { says, service };
    }
  }

  /**
   * Plays a situation on the shard of `key`, and holds its faults in real time while an application works. `work` uses the
   * application once, and is called again and again; its first error is thrown.
   *
   * @throws NotReachedError if all slots are served, but no new call returns `within` so many real milliseconds.
   */
  async play(name: string, work: () => unknown, { key = "b", within = 30_000 } = {}): Promise<void> {
    const place = new CallPlace();
    const demand = (hasReturned: boolean, event: string): void => {
      if (!hasReturned) {
        throw place.giveTo(new NotReachedError(`${name}: the application still hangs ${String(within)} ms after ${event}`));
      }
    };
    const steps = await this.#steps(name, key);
    const worker = new Worker(work);
    try {
      demand(await worker.completesNewCall(within), "its start");
      for (const { says, service, orders, holds_ms } of steps) {
        for (const [index, order] of orders.entries()) {
          await this.#order(order);
          await worker.hold(holds_ms[index] ?? 0);
        }
        if (service === "seamless" || service === "full") {
          demand(await worker.completesNewCall(within), says);
        }
      }
      demand(await worker.finishes(within), "the last step");
    } finally {
      worker.stop();
    }
  }

  /** The names of all situations, each with its description. */
  async situations(): Promise<Record<string, string>> {
    const all = JSON.parse(await this.#order("situations")) as { name: string; description: string }[];
    return Object.fromEntries(all.map(({ name, description }) => [name, description]));
  }

  // ---- operations: each lets virtual time pass until it is done ----------------------------------------------------

  /** Makes a replica the master, by CLUSTER FAILOVER. For a master, its first replica takes over. */
  async failover(target: Target, { mode }: { mode?: "force" | "takeover" } = {}): Promise<void> {
    await this.#act(["failover", ...readTargets([target]).names, ...(mode ? [mode] : [])].join(" "));
  }

  /** Moves this number of slots with their keys, by `redis-cli --cluster reshard`. */
  async reshard(from: Target, to: Target, slots: number): Promise<void> {
    await this.#act(["reshard", ...readTargets([from, to]).names, String(slots)].join(" "));
  }

  /**
   * Moves a slot, or that of a key, with all its keys to another master. With `half` it stops after half of the keys,
   * until a call without it finishes the move.
   */
  async moveSlot(slot: number | { key: Key }, to: Target, { half = false }: { half?: boolean } = {}): Promise<void> {
    const number = typeof slot === "number" ? slot : keySlot(slot.key);
    await this.#act(`move-slot ${String(number)} ${nameOf(to)}${half ? " half" : ""}`);
  }

  /** Adds an empty master, or a replica in the shard of a node, and returns it when all nodes know it. */
  async addNode({ replicaOf }: { replicaOf?: Target } = {}): Promise<ClusterNode> {
    return this.node(await this.#order(replicaOf === undefined ? "add-node" : `add-node replica-of ${nameOf(replicaOf)}`));
  }

  /** Adds an empty master with a replica, and returns the master. */
  async addShard(): Promise<ClusterNode> {
    return this.node(await this.#order("add-shard"));
  }

  /** Makes all nodes forget a node without slots, and stops it. It may be down already. */
  async removeNode(target: Target): Promise<void> {
    await this.#act(`remove-node ${nameOf(target)}`);
  }

  /** Moves the slots of a node's shard with their keys to the other masters, and removes the shard's nodes. */
  async removeShard(target: Target): Promise<void> {
    await this.#act(`remove-shard ${nameOf(target)}`);
  }

  /** Restarts nodes one after the other. */
  async rollout(options: RolloutOptions = {}): Promise<Rollout> {
    const { nodes = "all", wait = true, preStop, grace, away, minReady, ...others } = options;
    const [graceText, awayText, readyText] = [grace, away, minReady].map((span) => span === undefined ? span : spanText(span));
    const id = this.#nameEntry("rollout");
    const times = { grace: graceText, away: awayText, "min-ready": readyText };
    await this.#act({ rollout: nodes, id, "pre-stop": preStop, ...times, ...others });
    const rollout: Rollout = {
      wait: () => this.until(`end-of:${id}`, { within: END_LIMIT }),
      done: () => this.until(`end-of:${id}`, { within: 0 }).then(() => true, falseIfNotReached),
    };
    if (wait) {
      await rollout.wait();
    }
    return rollout;
  }

  /**
   * Runs redis-cli inside the simulation, such as `"--cluster check n1"`, and returns its output.
   *
   * @throws OrderError if it has failed; the message has its last lines.
   */
  async cli(line: string): Promise<string> {
    const id = this.#nameEntry("cli");
    await this.#order({ cli: line, id });
    return this.#order(`until end-of:${id} within ${END_LIMIT}`);
  }

  /**
   * Gives the server an order and returns its reply: `"crash n1"`, or an entry of a timeline as an object.
   * `order("help")` has a list.
   */
  async order(order: string | object): Promise<string> {
    return this.#order(order);
  }

  // ---- time --------------------------------------------------------------------------------------------------------

  /** Lets virtual time pass, as fast as this machine can. */
  async advance(span: Span): Promise<void> {
    await this.#order(`advance ${spanText(span)}`);
  }

  /**
   * Lets virtual time pass until an event has happened since the last fault, or the cluster is in a state. Events are
   * those of `rcsim list events`, such as `promoted`; a state is for example `slots-covered`.
   *
   * @throws NotReachedError if it did not come within this virtual time, by default a minute.
   */
  async until(goal: string, { within = "60s" }: { within?: Span } = {}): Promise<void> {
    await this.#order(`until ${goal} within ${spanText(within)}`);
  }

  /** The virtual milliseconds since the start of the cluster. */
  async time(): Promise<number> {
    return Number(await this.#order("time"));
  }

  // ---- what is and what was ----------------------------------------------------------------------------------------

  /** All nodes as they are now: those of the scenario, then the added ones. Removed nodes are left out. */
  async nodes(): Promise<ClusterNode[]> {
    return this.#nodes();
  }

  /** The node with this name. */
  async node(name: string): Promise<ClusterNode> {
    const place = new CallPlace();
    const nodes = await this.#nodes();
    const node = nodes.find((node) => node.name === name);
    if (!node) {
      const names = nodes.map((node) => node.name).join(", ");
      throw place.giveTo(new OrderError(`there is no node "${name}"; the nodes are ${names}`));
    }
    return node;
  }

  /** The living master that has the slot of a key: the one that `{ masterOf: key }` hits in a fault. */
  async masterOf(key: Key): Promise<ClusterNode> {
    const place = new CallPlace();
    const slot = keySlot(key);
    const [master] = await this.#nodes(`nodes master-of:${String(slot)}`);
    if (!master) {
      throw place.giveTo(new OrderError(`no living node has slot ${String(slot)}, that of the key; wait for a failover`));
    }
    return master;
  }

  /** What real clients have done since the start or the last reset, by the name of the node. */
  async activity(): Promise<Record<string, Activity>> {
    return readActivity(await this.#order("activity"));
  }

  /** What has happened since the start or the last reset; with a name, only these events. */
  async events(name?: string): Promise<ClusterEvent[]> {
    const events = readEvents(await this.#order("events"));
    return name === undefined ? events : events.filter((event) => event.name === name);
  }

  /** The writes that clients saw acknowledged since the start or the last reset, and that are gone now. */
  async lostWrites(): Promise<LostWrite[]> {
    return readLostWrites(await this.#order("lost-writes"));
  }

  /** What has happened to the cluster and its clients since the start or the last reset, in sentences. */
  async story(): Promise<string> {
    return this.#order("story");
  }

  /** Reasons not to trust the test since the last reset. If you do not ask, `reset` and `close` emit them. */
  async warnings(): Promise<string[]> {
    const texts = (JSON.parse(await this.#order("warnings")) as { text: string }[]).map(({ text }) => text);
    texts.forEach((text) => this.#reportedWarnings.add(text));
    return texts;
  }

  // ---- orders ------------------------------------------------------------------------------------------------------

  get #started(): { server: Server; startupNodes: readonly Address[] } {
    if (!this.#running) {
      throw new RcsimError("the cluster starts before the first test: use it in a test, or in a hook of your own");
    }
    return this.#running;
  }

  async #emitWarnings(): Promise<void> {
    const reported = new Set(this.#reportedWarnings);
    const emitted = this.warnings().then((texts) => {
      for (const text of texts.filter((it) => !reported.has(it))) {
        process.emitWarning(text, "InconclusiveWarning");
      }
    });
    // A server that has ended has none.
    await resolvesWithin(emitted, WARNINGS_LIMIT_MS).catch(() => false);
  }

  async #steps(name: string, key: string): Promise<ScriptedStep[]> {
    return (JSON.parse(await this.#order(`situation ${name} ${key}`)) as { steps: ScriptedStep[] }).steps;
  }

  #nameEntry(word: string): string {
    this.#namedEntries += 1;
    return `${word}${String(this.#namedEntries)}`;
  }

  async #nodes(order = "nodes"): Promise<ClusterNode[]> {
    return readNodes(JSON.parse(await this.#order(order)) as Description);
  }

  async #break(action: string, targets: (Target | Lasting)[]): Promise<void> {
    const { names, lasting } = readTargets(targets);
    await this.#act({ [action]: action === "partition" ? [names, ["*"]] : names, ...lasting });
  }

  /** Changes the cluster. A fault without effect is a warning: the test may have named the wrong node. */
  async #act(entry: string | object): Promise<void> {
    const place = new CallPlace();
    const reply = await this.#order(entry);
    if (reply !== "OK") {
      const detail = place.frames[0]?.trim();
      process.emitWarning(reply, { type: "NoEffectWarning", ...(detail && { detail }) });
    }
  }

  async #order(order: string | object): Promise<string> {
    const place = new CallPlace();
    const line = typeof order === "string" ? order : JSON.stringify(order);
    const { server } = this.#started;
    this.#addressesMayChange ||= CHANGES_ADDRESSES.test(line);
    try {
      return await server.ask(line);
    } catch (error) {
      if (!(error instanceof Refusal)) {
        throw place.giveTo(await server.failure());
      }
      const why = error.message.replace(/^ERR /, "");
      if (why.includes(" was not reached within ")) {
        throw place.giveTo(new NotReachedError(why));
      }
      const next = why.replace(". Try RCSIM HELP.", '; order("help") shows what there is');
      throw place.giveTo(new OrderError(`${line}: ${next}`));
    } finally {
      // Without a server, its end is the error.
      const nodes = this.#addressesMayChange ? await server.ask("nodes").catch(() => undefined) : undefined;
      if (nodes !== undefined) {
        this.#running = { server, startupNodes: addressesOf(JSON.parse(nodes) as Description) };
      }
    }
  }
}

/** Starts a simulated cluster. Clients can use it at once. */
export async function startCluster(options: ClusterOptions = {}): Promise<Cluster> {
  return new Cluster(options).start();
}

function addressesOf(description: Description): Address[] {
  return description.nodes.map(({ host, port }) => ({ host, port }));
}

function falseIfNotReached(error: unknown): false {
  if (error instanceof NotReachedError) {
    return false;
  }
  throw error;
}
