// Keys of the whole page. Those with Ctrl, Alt or ⌘ are the browser's own.

/** The keys that move a slider. */
const SLIDING = /^(Arrow|Page|Home$|End$)/;

/**
 * @param {Record<string, () => void>} actions by key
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
    action();
  });
}
