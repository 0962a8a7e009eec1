#!/usr/bin/env node
/** The command `rcsim`: runs the binary with the same arguments, signals and exit code. */

import { spawn } from "node:child_process";
import { constants } from "node:os";

import { findBinary } from "./binary.js";

function fail(why: unknown): never {
  process.stderr.write(`error: ${why instanceof Error ? why.message : String(why)}\n`);
  process.exit(2);
}

function run(): void {
  const binary = findBinary();
  // SIGKILL cannot be forwarded, so on Linux the binary asks the kernel to kill it when this process dies.
  const env = { ...process.env, RCSIM_DIE_WITH_PARENT: "1" };
  const child = spawn(binary, process.argv.slice(2), { stdio: "inherit", env });
  // A terminal sends SIGINT to both; this process waits for the other one.
  process.on("SIGINT", () => undefined);
  for (const signal of ["SIGTERM", "SIGHUP"] as const) {
    process.on(signal, () => child.kill(signal));
  }
  child.on("error", (error) => fail(`${binary} cannot be started: ${error.message}`));
  child.on("exit", (code, signal) => {
    process.exit(code ?? 128 + (signal ? constants.signals[signal] : 0));
  });
}

try {
  run();
} catch (error) {
  fail(error);
}
