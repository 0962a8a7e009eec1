/** A cluster for tests of node's own runner. */

import { type TestContext, after, afterEach, before, beforeEach } from "node:test";

import type { Cluster } from "./cluster.js";
import type { ClusterOptions } from "./options.js";
import { clusterWith } from "./suite.js";

/**
 * Registers hooks for the tests of this file, or of the `describe` in which it is called: they start a cluster, reset it
 * before each test, and close it after the last. If a test fails, its output has the story of the cluster.
 */
export function setupCluster(options?: ClusterOptions): Cluster {
  return clusterWith<TestContext>(options, {
    beforeAll: before,
    beforeEach,
    afterEach: (hook) => {
      afterEach((context) => hook(context as TestContext));
    },
    afterAll: after,
    explain: async (context, story) => {
      if (!context.passed) {
        for (const line of (await story()).split("\n").filter(Boolean)) {
          context.diagnostic(line);
        }
      }
    },
  });
}
