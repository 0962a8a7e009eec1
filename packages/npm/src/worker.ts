/** Keeps an application at work while a situation is played. */

import { resolvesWithin, sleep } from "./real-time.js";

const PAUSE_MS = 10;

/** Calls a function again and again, until it throws. The methods that wait reject with that error. */
export class Worker {
  readonly #loop: Promise<void>;
  #isStopped = false;
  /** Is told when the next call that begins has returned. */
  #onNewCall: (() => void) | undefined;

  constructor(work: () => unknown) {
    this.#loop = this.#repeat(work);
    // The error may come while nobody waits.
    this.#loop.catch(() => undefined);
  }

  /** Lets it work for this long. */
  async hold(ms: number): Promise<void> {
    await resolvesWithin(this.#loop, ms);
  }

  /** Whether a call that has not begun yet returns within this time. */
  async completesNewCall(ms: number): Promise<boolean> {
    const returned = new Promise<void>((resolve) => (this.#onNewCall = resolve));
    return resolvesWithin(Promise.race([this.#loop, returned]), ms);
  }

  /** Begins no further call. */
  stop(): void {
    this.#isStopped = true;
  }

  /** Stops, and tells whether the last call ends within this time. */
  async finishes(ms: number): Promise<boolean> {
    this.stop();
    return resolvesWithin(this.#loop, ms);
  }

  async #repeat(work: () => unknown): Promise<void> {
    while (!this.#isStopped) {
      const onReturn = this.#onNewCall;
      await work();
      onReturn?.();
      await sleep(PAUSE_MS);
    }
  }
}
