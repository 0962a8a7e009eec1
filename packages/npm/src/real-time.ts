/** Waiting in real time, also in a test with fake timers. */

import timers from "node:timers";

// Fake timers replace these later.
const { setTimeout, clearTimeout } = timers;

export async function sleep(ms: number): Promise<void> {
  await new Promise((resolve) => setTimeout(resolve, ms));
}

/** Whether a promise resolves within so many ms. If it rejects by then, so does the result. */
export async function resolvesWithin(promise: Promise<unknown>, ms: number): Promise<boolean> {
  let limit: NodeJS.Timeout | undefined;
  const late = new Promise<boolean>((resolve) => (limit = setTimeout(resolve, ms, false)));
  try {
    return await Promise.race([promise.then(() => true), late]);
  } finally {
    clearTimeout(limit);
  }
}
