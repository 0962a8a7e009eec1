// Keys of the whole page. Those with Ctrl, Alt or ⌘ are the browser's own.

/**
 * @param {Record<string, () => void>} actions by key
 * @param {() => boolean} [isOn] whether they are listened to now
 */
export function listenForKeys(actions, isOn = () => true) {
  addEventListener("keydown", (event) => {
    const target = /** @type {HTMLElement} */ (event.target);
    if (event.ctrlKey || event.altKey || event.metaKey || target.closest("input, select, [popover]")) return;
    if (event.key === " " && target.closest("button, summary, a")) return;
    if (event.key === "Escape" && document.querySelector(":popover-open")) return;
    const action = actions[event.key];
    if (!action || !isOn()) return;
    event.preventDefault();
    action();
  });
}
