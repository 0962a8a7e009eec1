// Where the reader is in a run, and how time passes while it plays: slowly through an election, quickly through silence.

/** @typedef {import("./types.js").Line} Line */

/** Lines that were told together within this time are shown when the last of them is true. */
export const TOGETHER = 300;

/** An event stays in the sentence for at least this long, in real seconds, so that it can be read. */
const READING = 2;

/** The reader looks at the last event for this long, in ms, before play ends. */
const LAST_LOOK = 2500;

/**
 * When a line is shown: it is true then for all nodes in it.
 * @param {Line} line
 */
export function timeOf(line) {
  return line.until - line.t <= TOGETHER ? line.until : line.t;
}

export class Player {
  /**
   * @param {Line[]} lines
   * @param {number} end
   */
  constructor(lines, end) {
    this.lines = [...lines].sort((a, b) => timeOf(a) - timeOf(b));
    this.end = end;
    this.ms = 0;
    /** The line that was reached last; -1 before the first one. */
    this.line = -1;
    /** For how long the line before the next one has been shown, in real seconds. */
    this.dwell = 0;
  }

  /** @param {number} ms */
  goTo(ms) {
    this.ms = Math.max(0, Math.min(ms, this.end));
    this.line = this.lines.findLastIndex((line) => timeOf(line) <= this.ms + 1e-6);
  }

  /** @param {number} line */
  goToLine(line) {
    this.line = Math.max(-1, Math.min(line, this.lines.length - 1));
    this.ms = this.line < 0 ? 0 : timeOf(this.lines[this.line]);
  }

  /** The next event; the end behind the last one. */
  next() {
    if (this.line + 1 < this.lines.length) this.goToLine(this.line + 1);
    else this.ms = this.end;
  }

  /** The event before; the current one if time has passed since. */
  back() {
    const isBehind = this.line >= 0 && this.ms > timeOf(this.lines[this.line]) + 1e-6;
    this.goToLine(isBehind ? this.line : this.line - 1);
  }

  /** When play ends, because nothing more happens. A run without any event plays to its end. */
  get rest() {
    const last = this.lines.at(-1);
    return last ? Math.min(this.end, timeOf(last) + LAST_LOOK) : this.end;
  }

  /**
   * When the events behind one moment and up to another one are shown.
   * @param {number} from
   * @param {number} to
   */
  timesBetween(from, to) {
    return this.lines.map(timeOf).filter((ms) => ms > from && ms <= to);
  }

  /** How many virtual ms pass in a real second now. */
  speed() {
    if (this.line + 1 < this.lines.length) {
      const from = this.line < 0 ? 0 : timeOf(this.lines[this.line]);
      return speedThrough(timeOf(this.lines[this.line + 1]) - from);
    }
    return this.ms < this.rest ? 1000 : speedThrough(this.end - this.rest);
  }

  /**
   * Lets real time pass; false at the end.
   * @param {number} seconds
   */
  advance(seconds) {
    const next = this.lines[this.line + 1];
    if (!next) {
      this.ms = Math.min(this.end, this.ms + seconds * this.speed());
      return this.ms < this.end;
    }
    // Events of the same moment come one after the other all the same.
    this.dwell += seconds;
    this.ms = Math.min(timeOf(next), this.ms + seconds * this.speed());
    if (this.ms >= timeOf(next) - 1e-6 && this.dwell >= (this.line < 0 ? 0 : READING)) {
      this.line += 1;
      this.ms = timeOf(next);
      this.dwell = 0;
    }
    return true;
  }
}

/**
 * How many virtual ms pass in a second between two events: a thousand times the gap takes only 1.2 s longer.
 * @param {number} gap in virtual ms
 */
function speedThrough(gap) {
  return gap / (READING + 0.4 * Math.log10(1 + gap / 20));
}
