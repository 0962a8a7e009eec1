// Finds what covers something else on the page, or is out of sight.

/**
 * @param {import("playwright-core").Page} page
 * @returns {Promise<string[]>} one line for each defect
 */
export function overlaps(page) {
  return page.evaluate(() => {
    const all = (/** @type {string} */ selector) => [...document.querySelectorAll(selector)].map((it) => ({ text: it.textContent, box: it.getBoundingClientRect() }));
    const [texts, bodies, [ring]] = [all("#ring .note, #ring .status text"), all("#ring .body"), all("#ring")];
    const centre = (/** @type {DOMRect} */ box) => [box.x + box.width / 2, box.y + box.height / 2];
    const votes = [...document.querySelectorAll(".plain #ring path.arrow.ballot")].flatMap((element) => {
      const path = /** @type {SVGPathElement} */ (element);
      return Array.from({ length: 40 }, (_, index) => DOMPoint.fromPoint(path.getPointAtLength((path.getTotalLength() * index) / 40)).matrixTransform(path.getScreenCTM() ?? undefined));
    });
    /** @type {string[]} */
    const found = [];
    texts.forEach(({ text, box }, index) => {
      if (box.left < ring.box.left - 2 || box.right > ring.box.right + 2 || box.bottom > ring.box.bottom + 2) found.push(`"${text}" is cut off`);
      for (const other of texts.slice(0, index)) {
        const [wide, high] = [Math.min(box.right, other.box.right) - Math.max(box.left, other.box.left), Math.min(box.bottom, other.box.bottom) - Math.max(box.top, other.box.top)];
        // The box of a text has room above and below its letters.
        if (wide > 2 && high > box.height / 3) found.push(`"${text}" covers "${other.text}"`);
      }
      if (votes.some(({ x, y }) => x > box.left && x < box.right && y > box.top + 3 && y < box.bottom - 3)) found.push(`"${text}" covers a vote`);
      for (const body of bodies) {
        const [x, y] = centre(body.box);
        if (Math.hypot(Math.max(box.left - x, 0, x - box.right), Math.max(box.top - y, 0, y - box.bottom)) < body.box.width / 2 - 1) found.push(`"${text}" covers a node`);
      }
    });
    bodies.forEach(({ box }, index) => {
      const touches = (/** @type {{ box: DOMRect }} */ other) => Math.hypot(centre(box)[0] - centre(other.box)[0], centre(box)[1] - centre(other.box)[1]) < box.width;
      if (bodies.slice(0, index).some(touches)) found.push("two nodes overlap");
    });
    if (all("#play")[0].box.bottom > innerHeight) found.push("Play is below the fold");
    const [lesson] = all(".plain #lesson-panel");
    // In a narrow window the panel has no box of its own. A step may be longer than its panel if it says so, but the way on is always in sight.
    for (const { text, box } of all(".plain #lesson-panel :is(.way button, #lesson-panel:not(.continues) .answers button)")) {
      if (box.bottom > Math.min(innerHeight, lesson.box.bottom || Infinity)) found.push(`"${text}" is below the fold`);
    }
    if (document.documentElement.scrollWidth > innerWidth) found.push("the page scrolls sideways");
    return found;
  });
}
