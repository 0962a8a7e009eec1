// Keys of the whole page. Those with Ctrl, Alt or ⌘ are the browser's own.

import { notify } from "lab/notice.js";

/** The keys that move a slider. */
const SLIDING = /^(Arrow|Page|Home$|End$)/;

/**
 * @param {Record<string, (event: KeyboardEvent) => void>} actions by key
 * @param {() => boolean} [isOn] whether they are listened to now
 */
export function listenForKeys(actions, isOn = () => true) {
  addEventListener("keydown", (event) => {
    const target = /** @type {HTMLElement} */ (event.target);
    if (event.ctrlKey || event.altKey || event.metaKey || target.closest("input:not([type=range]), select, [popover]")) return;
    if (SLIDING.test(event.key) && target.closest("input")) return;
    // An answer that shows its reply has the focus, but pressing it again would do nothing.
    if (event.key === " " && target.closest("button:not(.right, .wrong), summary, a")) return;
    if (event.key === "Escape" && document.querySelector(":popover-open")) return;
    const action = actions[event.key];
    if (!action || !isOn()) return;
    event.preventDefault();
    action(event);
  });
}

/**
 * Holds back what cannot be taken back in front of a class, such as showing an answer, until a key is pressed a second time.
 * The first press may have been meant for an animation that has just ended.
 */
class SecondPress {
  constructor() {
    /** What the next press will do, once the reader has been told. */
    this.announced = "";
  }

  /**
   * @param {string} deed what the key would do, such as "show the answer"
   * @returns {boolean} whether this is the second press for it
   */
  allows(deed) {
    if (this.announced === deed) {
      this.forget();
      return true;
    }
    this.announced = deed;
    notify(`Press the key again to ${deed}.`);
    return false;
  }

  /** The screen has changed, so the next press is a first one. */
  forget() {
    if (this.announced) notify("");
    this.announced = "";
  }
}

/** The page has one notice, and so at most one announced deed. */
export const secondPress = new SecondPress();
