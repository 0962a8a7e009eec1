// Who told whom: a piece of news as arrows on the stage, and as a curve and a list beside it.

import { joinNodes } from "lab/arrows.js";
import { add, addButton, clock, lasting } from "lab/dom.js";

/** @typedef {import("./types.js").Rumour} Rumour */
/** @typedef {import("./types.js").Run} Run */

/** For each topic: the news after its subject's name, and how a node has it without being told. */
const TOPICS = {
  node: ["is a new node", "met the new node"],
  pfail: ["is suspected (PFAIL)", "noticed it"],
  fail: ["has failed (FAIL)", "counted a majority"],
  owner: ["has new slots", "made the change"],
};

/** @param {Rumour} rumour @param {string[]} names */
function titleOf({ topic, subject }, names) {
  return `${names[subject]} ${TOPICS[topic][0]}`;
}

/** The hops up to a time. @param {Rumour} rumour @param {number} ms */
export function hopsAt({ hops }, ms) {
  return hops.filter(([at]) => at <= ms + 1e-6);
}

/**
 * The news that has made the last hop before a time, or else the first news.
 * @param {Run} run
 * @param {number} ms
 * @returns {Rumour | undefined}
 */
export function latestNews({ news }, ms) {
  const last = (/** @type {Rumour} */ rumour) => hopsAt(rumour, ms).at(-1)?.[0] ?? -1;
  return news.reduce((best, it) => (last(it) >= Math.max(0, last(best)) ? it : best), news[0]);
}

/** The number of nodes that could hear it. @param {Rumour} rumour @param {string[]} names */
function audienceOf({ topic }, names) {
  return names.length - Number(topic !== "owner");
}

/** The words for the corner of the stage. @param {Rumour} rumour @param {string[]} names @param {number} ms */
export function newsStatus(rumour, names, ms) {
  return { mark: "told", title: titleOf(rumour, names), detail: `${hopsAt(rumour, ms).length} of ${audienceOf(rumour, names)} nodes have this news` };
}

/**
 * An arrow from each teller to its hearer, and a circle around each node that nobody told.
 * @param {Element} parent
 * @param {import("./layout.js").Layout} layout
 * @param {Rumour["hops"]} hops
 */
export function drawHops(parent, layout, hops) {
  for (const [, hearer, teller] of hops) {
    const { x, y } = layout.points[hearer];
    if (teller === null) add(parent, "circle", { class: "source", cx: x, cy: y, r: layout.radius + 4.5 });
    else joinNodes(parent, layout, teller, hearer, "told");
  }
}

/**
 * The choice of news, and below it an empty place for `drawSpread`.
 * @param {HTMLElement} parent
 * @param {Run} run
 * @param {Rumour} chosen
 * @param {(rumour: Rumour) => void} choose
 */
export function drawNewsChoice(parent, run, chosen, choose) {
  const select = /** @type {HTMLSelectElement} */ (add(parent, "select", { id: "news", "aria-label": "The news to follow" }));
  for (const it of run.news) add(select, "option", { selected: it === chosen }, `${clock(it.hops[0][0])}: ${titleOf(it, run.nodes)}`);
  select.addEventListener("change", () => choose(run.news[select.selectedIndex]));
  return add(parent, "div", { class: "spread" });
}

/**
 * How many nodes have the news over time, and each teller with its hearers.
 * @param {HTMLElement} parent
 * @param {Rumour} rumour
 * @param {string[]} names
 * @param {number} ms
 * @param {(ms: number) => void} seek
 */
export function drawSpread(parent, rumour, names, ms, seek) {
  const hops = hopsAt(rumour, ms);
  parent.replaceChildren();
  drawCurve(parent, rumour, hops, audienceOf(rumour, names));
  const list = add(parent, "div", { class: "tellers" });
  const next = rumour.hops[hops.length];
  addButton(list, next ? "Next hop" : "From the start", () => {
    seek((next ?? rumour.hops[0])[0]);
    parent.querySelector("button")?.focus();
  });
  for (const teller of new Set(hops.map((hop) => hop[2]))) {
    const hearers = hops.filter((hop) => hop[2] === teller).map((hop) => names[hop[1]]).join(", ");
    const line = add(list, "p");
    add(line, "b", {}, teller === null ? hearers : names[teller]);
    line.append(teller === null ? ` ${TOPICS[rumour.topic][1]}` : ` told ${hearers}`);
  }
}

/**
 * @param {HTMLElement} parent
 * @param {Rumour} rumour
 * @param {Rumour["hops"]} hops those so far
 * @param {number} audience
 */
function drawCurve(parent, rumour, hops, audience) {
  const [[start]] = rumour.hops;
  const length = Math.max(1, rumour.hops[rumour.hops.length - 1][0] - start);
  const svg = add(parent, "svg", { class: "curve", viewBox: "0 0 170 88", role: "img", "aria-label": `${hops.length} of ${audience} nodes have this news` });
  add(svg, "path", { class: "axes", d: "M26 18V72H166" });
  add(svg, "path", { class: "known", d: `M28 72${hops.map(([at], index) => `H${28 + (134 * (at - start)) / length}V${72 - (52 * (index + 1)) / audience}`).join("")}h4` });
  add(svg, "text", { x: 26, y: 10 }, "nodes with the news");
  add(svg, "text", { x: 26, y: 85 }, clock(start));
  for (const [x, y, text] of [[22, 24, audience], [22, 74, 0], [166, 85, `+ ${lasting(length)}`]]) add(svg, "text", { x, y, "text-anchor": "end" }, String(text));
}
