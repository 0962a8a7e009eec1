/** One cluster for all tests of a file or a `describe`, for runners with hooks. */

import { Cluster } from "./cluster.js";
import type { ClusterOptions } from "./options.js";

/** The hooks of a runner, and a test as it tells it. */
export interface Hooks<Context> {
  beforeAll: (hook: () => Promise<void>) => void;
  beforeEach: (hook: () => Promise<void>) => void;
  afterEach: (hook: (context: Context) => Promise<void>) => void;
  afterAll: (hook: () => Promise<void>) => void;
  /** Shows the story of the cluster, if the test has failed and there is one. */
  explain: (context: Context, story: () => Promise<string>) => Promise<void>;
}

/** Starts a cluster before the first test, resets it before each, and closes it after the last. */
export function clusterWith<Context>(options: ClusterOptions | undefined, hooks: Hooks<Context>): Cluster {
  const cluster = new Cluster(options);
  hooks.beforeAll(async () => {
    await cluster.start();
  });
  hooks.beforeEach(() => cluster.reset());
  hooks.afterEach((context) => hooks.explain(context, () => storyOf(cluster)));
  hooks.afterAll(() => cluster.close());
  return cluster;
}

/** The story of a cluster; empty if the cluster itself has failed, of which the error of the test tells. */
export async function storyOf(cluster: Cluster): Promise<string> {
  return cluster.story().catch(() => "");
}

/** Puts the story of the cluster behind the message of an error, which all runners show. */
export function addStory(error: { message: string; stack?: string }, story: string): void {
  if (!story) {
    return;
  }
  const told = `${error.message}\n\nThe story of the cluster:\n${story}`;
  // The stack, which some runners show, begins with the message.
  error.stack = error.stack?.replace(error.message, () => told) ?? "";
  error.message = told;
}
