// Scrolls the text of a lesson for the keys and the button that lead through it. In a narrow window the page scrolls, and
// otherwise the lesson's panel.

/** The share of the visible text that one press of a key scrolls away. The rest helps the reader to find the line again. */
const PAGE = 0.6;
/** The last press scrolls this far beyond the end, in px, so that the button that sticks to the lower edge covers no text. */
const BEYOND = 16;

/**
 * How much of a step is below the visible part, in px. What waits under "More" is no part of the step.
 * @param {HTMLElement} panel
 */
export function hiddenHeight(panel) {
  const end = panel.querySelector(".end")?.getBoundingClientRect().top ?? 0;
  const bottom = scrollerOf(panel) === panel ? Math.min(innerHeight, panel.getBoundingClientRect().bottom) : innerHeight;
  return Math.max(0, Math.floor(end - bottom));
}

/**
 * Scrolls towards the end of the step.
 * @param {HTMLElement} panel
 * @param {number} [most] in px
 * @returns {boolean} whether something was out of sight
 */
export function scrollOn(panel, most = PAGE * scrollerOf(panel).clientHeight) {
  const hidden = hiddenHeight(panel);
  return hidden > 0 && scrollBy(scrollerOf(panel), Math.min(hidden + BEYOND, most));
}

/**
 * Scrolls towards the beginning of the step.
 * @param {HTMLElement} panel
 * @returns {boolean} whether something was out of sight
 */
export function scrollBack(panel) {
  const scroller = scrollerOf(panel);
  return scrollBy(scroller, -PAGE * scroller.clientHeight);
}

/** @param {HTMLElement} panel */
function scrollerOf(panel) {
  return panel.scrollHeight > panel.clientHeight ? panel : document.documentElement;
}

/**
 * @param {HTMLElement} scroller
 * @param {number} distance in px
 * @returns {boolean} whether it has moved
 */
function scrollBy(scroller, distance) {
  const before = scroller.scrollTop;
  scroller.scrollTop += distance;
  return scroller.scrollTop !== before;
}
