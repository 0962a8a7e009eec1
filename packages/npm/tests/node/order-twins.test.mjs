// The tests of the guides fail if the application has no retry loop.

import assert from "node:assert/strict";
import { execFile } from "node:child_process";
import { readFile } from "node:fs/promises";
import { describe, test } from "node:test";
import { promisify } from "node:util";

describe("without retries", { concurrency: true }, () => {
  for (const guide of ["order-failover", "order-property"]) {
    test(`${guide} fails`, async () => {
      const source = (await readFile(new URL(`${guide}.test.mjs`, import.meta.url), "utf8"))
        .replace("if (Date.now() > deadline) throw error", "console.log('gave' + ' up'); throw error")
        // On a busy machine the library's own retries take longer, and must not outlast the outage.
        .replace("setupCluster({", 'setupCluster({ settings: { "cluster-node-timeout": "60s" },');
      const env = { ...process.env, NODE_TEST_CONTEXT: undefined };
      const run = promisify(execFile)(process.execPath, ["--input-type=module", "--eval", source], { env });
      await assert.rejects(run, { code: 1, stdout: /gave up[^]*is killed/ });
    });
  }
});
