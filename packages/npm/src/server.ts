/** The process `rcsim serve`: its start, its end, and what it says when it fails. */

import { type ChildProcessByStdio, spawn } from "node:child_process";
import { existsSync } from "node:fs";
import { mkdtemp, readFile, rm, writeFile } from "node:fs/promises";
import type { Socket } from "node:net";
import { tmpdir } from "node:os";
import { join } from "node:path";
import type { Readable, Writable } from "node:stream";
import timers from "node:timers";

import { findBinary } from "./binary.js";
import { Connection } from "./connection.js";
import { ServerError } from "./errors.js";
import type { Description } from "./node.js";
import { resolvesWithin, sleep } from "./real-time.js";

// Fake timers of a test replace these later.
const { setTimeout, clearTimeout } = timers;

/** A cluster that a scenario creates by redis-cli may need some seconds, in real time unless `speed` says otherwise. */
const START_LIMIT_MS = 60_000;
const POLL_MS = 3;
/** How long an error waits for the end of the process that it is about. */
const END_LIMIT_MS = 2_000;
/** How much of the output of a dead server an error shows. */
const OUTPUT_LINES = 20;
const OUTPUT_LENGTH = 10_000;

/** What a server is started with. */
export interface ServerArguments {
  /** Further arguments of `rcsim serve`. */
  arguments: string[];
  /** The text of a scenario whose file is to be made for the server. */
  scenario: string | undefined;
}

/** A running server. It ends with `close`, or with this process, however that ends. */
export class Server {
  readonly #process: ChildProcessByStdio<Writable, null, Readable>;
  readonly #binary: string;
  #output = "";
  #isStarted = false;
  #isClosed = false;
  #hasEnded = false;
  readonly #end: Promise<void>;
  #connection: Connection | undefined;

  private constructor(binary: string, words: string[]) {
    this.#binary = binary;
    this.#process = spawn(binary, words, { stdio: ["pipe", "ignore", "pipe"], windowsHide: true });
    // A forgotten cluster does not keep node from ending: then its input ends, and with --until-eof the server, too.
    this.#process.unref();
    for (const stream of [this.#process.stdin, this.#process.stderr]) {
      (stream as Socket).unref();
    }
    this.#process.stderr.setEncoding("utf8").on("data", (text: string) => {
      this.#output = (this.#output + text).slice(-OUTPUT_LENGTH);
    });
    // The server may be gone before its input is closed.
    this.#process.stdin.on("error", () => undefined);
    this.#end = new Promise((resolve) => {
      const end = (): void => {
        this.#hasEnded = true;
        resolve();
      };
      this.#process.once("close", end);
      this.#process.once("error", (error) => {
        this.#output += error.message;
        end();
      });
    });
  }

  /** Starts a server; its cluster can be used at once. */
  static async start(options: ServerArguments): Promise<{ server: Server; description: Description }> {
    const binary = findBinary();
    const folder = await mkdtemp(join(tmpdir(), "rcsim-"));
    try {
      const portsFile = join(folder, "ports.json");
      const words = ["serve", "--quiet", "--until-eof", `--ports-file=${portsFile}`, ...options.arguments];
      if (options.scenario !== undefined) {
        const file = join(folder, "scenario.json");
        await writeFile(file, options.scenario);
        words.push("--", file);
      }
      const server = new Server(binary, words);
      try {
        const description = await server.#read(portsFile);
        const { host } = description.nodes[0] ?? { host: "127.0.0.1" };
        server.#connection = await Connection.open(host, description.order_port);
        server.#isStarted = true;
        return { server, description };
      } catch (error) {
        await server.close();
        throw error;
      }
    } finally {
      await rm(folder, { recursive: true, force: true });
    }
  }

  /** Waits for the file, which is there, and complete, as soon as the cluster can be used. */
  async #read(portsFile: string): Promise<Description> {
    const isLate = { now: false };
    const limit = setTimeout(() => (isLate.now = true), START_LIMIT_MS);
    try {
      while (!existsSync(portsFile)) {
        if (this.#hasEnded) {
          throw await this.failure();
        }
        if (isLate.now) {
          throw new ServerError(
            `the cluster cannot be used ${String(START_LIMIT_MS / 1000)} seconds after its start` +
              `${this.#lastOutput()}; see with \`rcsim run\` whether the scenario makes a cluster`,
          );
        }
        await sleep(POLL_MS);
      }
    } finally {
      clearTimeout(limit);
    }
    return JSON.parse(await readFile(portsFile, "utf8")) as Description;
  }

  /** Gives an order, and returns the reply. */
  async ask(order: string): Promise<string> {
    if (!this.#connection) {
      throw new Error("the server has not started");
    }
    return this.#connection.ask("RCSIM", order);
  }

  /** The error for a server that does not answer: with its exit status and its last output. */
  async failure(): Promise<ServerError> {
    if (this.#isClosed) {
      return new ServerError("the cluster is closed; start another one");
    }
    await resolvesWithin(this.#end, END_LIMIT_MS);
    const { exitCode, signalCode, pid } = this.#process;
    if (pid === undefined) {
      return new ServerError(
        `${this.#binary} cannot be started: ${this.#output}; RCSIM_BINARY can name another binary`,
      );
    }
    const status = signalCode ?? (exitCode === null ? "it runs, but has closed the connection" : `exit code ${String(exitCode)}`);
    const what = this.#isStarted ? "rcsim serve has ended" : "rcsim serve did not start";
    return new ServerError(`${what} (${status})${this.#lastOutput()}`);
  }

  #lastOutput(): string {
    const lines = this.#output.trimEnd().split("\n").slice(-OUTPUT_LINES);
    return this.#output.trim() ? [": its last output was", ...lines].join("\n  ") : "";
  }

  /** Ends the server, if it runs. */
  async close(): Promise<void> {
    this.#isClosed = true;
    this.#connection?.close();
    if (this.#hasEnded) {
      return;
    }
    this.#process.ref();
    // If the binary is a script that runs the real one, that ends with its input.
    this.#process.stdin.destroy();
    this.#process.kill("SIGKILL");
    await this.#end;
  }
}
