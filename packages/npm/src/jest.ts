/** A cluster for tests of jest. */

import { afterAll, afterEach, beforeAll, beforeEach } from "@jest/globals";

import type { Cluster } from "./cluster.js";
import type { ClusterOptions } from "./options.js";
import { addStory, clusterWith } from "./suite.js";

/** What jest keeps about the running test, as far as it is needed here. */
interface JestState {
  currentlyRunningTest?: { errors: unknown[] } | null;
}

/**
 * Registers hooks for the tests of this file, or of the `describe` in which it is called: they start a cluster, reset it
 * before each test, and close it after the last. If a test fails, its error tells the story of the cluster.
 */
export function setupCluster(options?: ClusterOptions): Cluster {
  return clusterWith<undefined>(options, {
    beforeAll,
    beforeEach,
    // A hook with an argument would have to call it.
    afterEach: (hook) => {
      afterEach(() => hook(undefined));
    },
    afterAll,
    explain: async (_, story) => {
      const [failure] = errors();
      const error: unknown = Array.isArray(failure) ? failure[0] : failure;
      if (error instanceof Error) {
        addStory(error, await story());
      }
    },
  });
}

/** The errors of the running test. Jest tells hooks nothing of it, so without its state there is just no story. */
function errors(): unknown[] {
  const symbol = Object.getOwnPropertySymbols(globalThis).find((it) => it.description === "JEST_STATE_SYMBOL");
  const state = symbol && (globalThis as unknown as Record<symbol, JestState | undefined>)[symbol];
  return state?.currentlyRunningTest?.errors ?? [];
}
