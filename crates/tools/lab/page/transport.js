// How time passes on the page: it plays, goes on by an event, or jumps to a moment.

import { byId } from "lab/dom.js";
import { Player, timeOf } from "lab/play.js";

/** Whether the reader wants no movement. */
export const calm = matchMedia("(prefers-reduced-motion: reduce)");

/**
 * What the page does as time passes.
 * @typedef {object} Listeners
 * @property {() => void} moved another moment is to be shown
 * @property {() => void} ended play has ended, because nothing more happens
 * @property {() => number} stop where time has to stop next; Infinity if nowhere
 */

export class Transport {
  /** @param {Listeners} listeners */
  constructor(listeners) {
    this.listeners = listeners;
    this.player = new Player([], 0);
    this.isPlaying = false;
    this.pace = 1;
    this.lastFrame = 0;
    /** Whether play has ended by itself: then it begins again. */
    this.isOver = false;
    /** Where time runs to, if it was sent somewhere. @type {{ ms: number, arrive: () => void } | null} */
    this.goal = null;
  }

  get ms() {
    return this.player.ms;
  }

  /** How many virtual ms pass in a real second. */
  get speed() {
    return this.player.speed() * this.pace;
  }

  play() {
    if (this.isOver || this.ms >= this.player.end) this.player.goTo(0);
    this.isOver = false;
    byId("play").textContent = "Pause";
    if (this.isPlaying) return;
    this.isPlaying = true;
    this.lastFrame = performance.now();
    requestAnimationFrame((now) => this.tick(now));
  }

  pause() {
    this.isPlaying = this.isOver = false;
    this.goal = null;
    byId("play").textContent = "Play";
  }

  toggle() {
    if (this.isPlaying) this.halt();
    else this.play();
  }

  /** Pauses where it is. The still picture differs from the last moving one, which prolongs the flights of messages. */
  halt() {
    const wasPlaying = this.isPlaying;
    this.pause();
    if (wasPlaying) this.listeners.moved();
  }

  /** @param {number} now */
  tick(now) {
    if (!this.isPlaying) return;
    // A frame may have begun before the reader pressed Play: its time is then the earlier one.
    const seconds = Math.max(0, Math.min(0.1, (now - this.lastFrame) / 1000)) * this.pace;
    this.lastFrame = now;
    const stop = this.listeners.stop();
    const { rest } = this.player;
    const isBeforeRest = this.ms < rest;
    const goesOn = this.player.advance(seconds);
    if (this.goal && this.ms >= this.goal.ms) return this.arrive();
    if (this.ms >= stop) return this.seek(stop);
    const isSentOn = this.goal !== null || stop < Infinity;
    if (!goesOn || (isBeforeRest && this.ms >= rest && !isSentOn)) return this.finish();
    this.listeners.moved();
    requestAnimationFrame((now) => this.tick(now));
  }

  finish() {
    this.pause();
    this.isOver = true;
    this.listeners.moved();
    this.listeners.ended();
  }

  /** @param {number} ms */
  seek(ms) {
    this.pause();
    this.player.goTo(ms);
    this.listeners.moved();
  }

  /** @param {number} line */
  seekLine(line) {
    this.pause();
    this.player.goToLine(line);
    this.listeners.moved();
  }

  /** To the next event, or to the one before. @param {1 | -1} way */
  step(way) {
    this.pause();
    if (way > 0) this.player.next();
    else this.player.back();
    this.listeners.moved();
  }

  /**
   * Goes to a moment by playing the last events before it: the whole way may be long.
   * @param {number} ms
   * @param {() => void} [arrive]
   */
  approach(ms, arrive = () => this.seek(ms)) {
    const { player } = this;
    if (ms <= player.ms || calm.matches) return arrive();
    const before = player.timesBetween(player.ms, ms).at(-3);
    if (before !== undefined) player.goTo(before - 1);
    this.goal = { ms, arrive };
    this.play();
  }

  /** @param {number} line */
  approachLine(line) {
    this.approach(timeOf(this.player.lines[line]), () => this.seekLine(line));
  }

  /** Whether time runs to a certain moment. */
  get isApproaching() {
    return this.isPlaying && this.goal !== null;
  }

  /** Is at that moment at once. */
  arrive() {
    this.goal?.arrive();
  }
}
