// Bus messages, requests of clients, and the keys of a slot. They are asked for second by second, for the moment that is shown,
// so that no run carries them.

import { ask } from "lab/engine.js";
import { endOf } from "lab/messages.js";

/** @typedef {import("./types.js").Packet} Packet */
/** @typedef {import("./types.js").Run} Run */

/** Messages are asked for in pieces of this length, in virtual ms. */
const PIECE = 1000;
/** In a larger cluster the messages would cover each other. */
export const MOST_NODES = 40;

export class Traffic {
  /**
   * @param {{ scenario: Record<string, import("./types.js").Json>, seed: string }} of
   * @param {Run} run
   * @param {() => void} changed
   */
  constructor(of, run, changed) {
    this.of = of;
    this.run = run;
    this.changed = changed;
    /** @type {Map<number, import("./types.js").Period>} */
    this.pieces = new Map();
    /** What is asked for now. @type {Promise<void> | null} */
    this.pending = null;
  }

  /**
   * The messages that are in flight at a time, or were sent at most `before` ms earlier. Missing ones are asked for.
   * @param {number} ms
   * @param {number} before
   * @returns {Packet[]}
   */
  around(ms, before) {
    if (this.run.nodes.length > MOST_NODES) return [];
    const last = Math.floor(Math.max(0, Math.min(ms, this.run.end - 1e-3)) / PIECE);
    const found = this.messagesOf([last - 2, last - 1, last]).filter((it) => it[0] <= ms + 1e-6 && Math.max(endOf(it), it[0] + before) > ms + 1e-6);
    const missing = [last, last + 1].find((piece) => !this.pieces.has(piece) && piece * PIECE < this.run.end);
    if (missing !== undefined) void this.fetch(missing);
    return found;
  }

  /**
   * The second that holds a moment, if it has been loaded. The end of the run belongs to the last second.
   * @param {number} ms
   */
  periodAt(ms) {
    return this.pieces.get(Math.floor(Math.max(0, Math.min(ms, this.run.end - 1e-3)) / PIECE));
  }

  /** @param {number} ms */
  isLoading(ms) {
    return this.run.nodes.length <= MOST_NODES && !this.periodAt(ms);
  }

  /** The messages of those seconds that are loaded, each once. @param {number[]} pieces */
  messagesOf(pieces) {
    const all = pieces.flatMap((piece) => this.pieces.get(piece)?.packets ?? []);
    return [...new Map(all.map((it, index) => [it[6] ?? index, it])).values()];
  }

  /**
   * The next or the last message that is halfway through its flight, with that moment.
   * @param {number} ms
   * @param {1 | -1} way
   * @returns {Promise<{ at: number, packet: Packet } | null>}
   */
  async halfway(ms, way) {
    if (this.run.nodes.length > MOST_NODES) return null;
    for (let piece = Math.floor(ms / PIECE); piece >= 0 && piece * PIECE < this.run.end; piece += way) {
      // A recording has a message only in the second in which it was sent.
      const sent = [piece - 1, piece].filter((it) => it >= 0);
      for (const it of sent) {
        while (!this.pieces.has(it)) await (this.pending ?? this.fetch(it));
      }
      const flights = this.messagesOf(sent).flatMap((packet) => (packet[5] === null ? [] : [{ at: (packet[0] + packet[5]) / 2, packet }]));
      const [next] = flights.filter(({ at }) => Math.floor(at / PIECE) === piece && (at - ms) * way > 1e-6).sort((a, b) => (a.at - b.at) * way);
      if (next) return next;
    }
    return null;
  }

  /** @param {number} piece */
  fetch(piece) {
    this.pending ??= this.load(piece).finally(() => {
      this.pending = null;
      this.changed();
    });
    return this.pending;
  }

  /** @param {number} piece */
  async load(piece) {
    try {
      const answer = await ask({ ask: "packets", ...this.of, from: piece * PIECE, to: (piece + 1) * PIECE });
      this.pieces.set(piece, { requests: [], slots: [], ...answer });
    } catch {
      // Without messages the page still shows the run; the next question says what is wrong.
      this.pieces.set(piece, { packets: [], requests: [], slots: [] });
    }
  }
}
