// A run over time: its faults, findings and losses, when the cluster was down, the requests that were served, and their latency.

import { add, lasting } from "lab/dom.js";
import { harmsOf } from "lab/harms.js";
import { axisStep } from "lab/lanes.js";
import { widthOf } from "lab/room.js";

/** @typedef {import("./types.js").Run} Run */
/** @typedef {NonNullable<import("./types.js").Answer["over_time"]>} OverTime */
/** A strip of the picture. @typedef {{ svg: Element, x: (ms: number) => number, right: number, top: number, bottom: number }} Strip */

/** Sizes in px: the room for the numbers on the left, for a line of text, and for each plot. */
const GUTTER = 58, LINE = 17, PLOT = 105;
/** The most lines for the names of faults, and for those of harms. One whose name has no room keeps its mark. */
const NAME_LINES = 3;

/**
 * @param {HTMLElement} parent
 * @param {Run} run
 * @param {(ms: number) => void} choose gets the moment that the reader clicks
 */
export function drawPlots(parent, run, choose) {
  const { outages, over_time: overTime } = run.answer;
  const faults = faultsOf(run);
  const harms = harmsOf(run);
  const width = Math.max(280, parent.clientWidth);
  const clientsEnd = overTime?.served.length ? overTime.served.length * overTime.interval_ms : run.end;
  const end = Math.max(1, clientsEnd, ...outages.map((it) => it.until_ms ?? it.from_ms), ...faults.map((it) => it.from), ...harms.map((it) => it.ms));
  const right = width - 20;
  const x = (/** @type {number} */ ms) => GUTTER + Math.min(1, ms / end) * (right - GUTTER);
  parent.replaceChildren();
  const svg = add(parent, "svg", { class: "plots", role: "img", "aria-label": "Faults, losses, outages, requests and latency over time" });
  const [lasted, begun] = [add(svg, "g", { class: "lasting" }), add(svg, "g")];
  const faultNames = faults.map(({ from, name }) => ({ ms: from, name }));
  let bottom = drawNames({ svg, x, right, top: 0 }, faultNames, "⚡", "fault-name");
  bottom = drawNames({ svg, x, right, top: bottom }, harms, "✗ ", "harm-name");
  const top = bottom;
  /** @type {(height: number, gap: number) => Strip} */
  const strip = (height, gap) => ({ svg, x, right, top: (bottom += gap), bottom: (bottom += height) });
  drawOutages(strip(LINE, 2), run, end);
  if (overTime?.served.length) {
    drawRequests(strip(PLOT, LINE + 8), overTime);
    drawLatency(strip(PLOT, LINE + 8), overTime);
  }
  for (const { from, to, name } of faults) {
    if (to > from) add(lasted, "rect", { x: x(from), y: top, width: x(to) - x(from), height: bottom - top });
    add(add(begun, "line", { class: "begins", x1: x(from), x2: x(from), y1: top, y2: bottom }), "title", {}, `${lasting(from)}: ${name}`);
  }
  for (const { ms, name } of harms) {
    const mark = add(svg, "g", { class: "harm" });
    add(mark, "title", {}, `${lasting(ms)}: ${name}`);
    // The wider line keeps the mark visible on the red of an outage.
    for (const kind of ["halo", "core"]) add(mark, "line", { class: kind, x1: x(ms), x2: x(ms), y1: top, y2: bottom });
  }
  // A mark must not cut a number in two.
  svg.append(...svg.querySelectorAll(".down-name, .head"));
  const step = axisStep(end, right - GUTTER);
  for (let ms = 0; ms <= end; ms += step) add(svg, "text", { class: "middle", x: x(ms), y: bottom + 15 }, `${ms / 1000} s`);
  svg.setAttribute("viewBox", `0 0 ${width} ${bottom + LINE + 2}`);
  svg.addEventListener("click", (event) => choose(((event.clientX - svg.getBoundingClientRect().left - GUTTER) / (right - GUTTER)) * end));
}

/**
 * The faults that lasted, and the other entries of the timeline that had a cost.
 * @param {Run} run
 */
function faultsOf({ faults, answer, lines }) {
  // A `stop` lasts until its grace period is over, though the process has usually ended long before.
  const lasted = faults.map(({ from, to, kind, targets }) => ({ from, to: kind === "stop" ? from : to, name: `${kind} ${targets.join(" ").split(" | ")[0]}` }));
  const others = answer.faults.filter((it) => !faults.some(({ from, kind }) => kind === it.kind && Math.abs(from - it.from_ms) < 1));
  const hostsAt = (/** @type {number} */ ms) => lines.find((line) => line.mark === "fault" && Math.abs(line.t - ms) < 1 && line.who[0] !== "world")?.who ?? [];
  return [...lasted, ...others.map(({ from_ms: from, kind }) => ({ from, to: from, name: [kind, ...hostsAt(from)].join(" ") }))].sort((a, b) => a.from - b.from);
}

/**
 * @param {Omit<Strip, "bottom">} strip
 * @param {{ ms: number, name: string }[]} moments
 * @param {string} sign
 * @param {string} kind the class of the names
 * @returns {number} where the names end
 */
function drawNames({ svg, x, right, top }, moments, sign, kind) {
  /** Where the last name in each line ends. @type {number[]} */
  const ends = [];
  for (const { ms, name } of moments) {
    const text = `${sign}${name.length > 32 ? `${name.slice(0, 31)}…` : name}`;
    const left = Math.max(0, Math.min(x(ms) - 5, right - widthOf(text)));
    const line = [...ends, -1].findIndex((end) => end < left);
    if (line >= NAME_LINES) continue;
    ends[line] = left + widthOf(text) + 6;
    add(add(svg, "text", { class: kind, x: left, y: top + line * LINE + 13 }, text), "title", {}, name);
  }
  return top + ends.length * LINE;
}

/**
 * @param {Strip} strip
 * @param {Run} run
 * @param {number} end
 */
function drawOutages({ svg, x, right, top }, { answer }, end) {
  const y = top + 13;
  add(svg, "text", { class: "number", x: GUTTER - 6, y }, "cluster");
  if (answer.down_ms === null) return void add(svg, "text", { x: GUTTER + 4, y }, "not measured");
  add(svg, "rect", { class: "is-up", x: GUTTER, y: top, width: right - GUTTER, height: LINE });
  if (x(answer.outages[0]?.from_ms ?? end) > GUTTER + 30) add(svg, "text", { class: "up-name", x: GUTTER + 4, y }, "up");
  for (const { from_ms: from, until_ms: until } of answer.outages) {
    const width = Math.max(2, x(until ?? end) - x(from));
    const length = until === null ? "until the end" : lasting(until - from);
    add(add(svg, "rect", { class: "is-down", x: x(from), y: top, width, height: LINE }), "title", {}, `down ${length}`);
    const text = [`down ${length}`, length].find((it) => widthOf(it) + 4 < width);
    if (text) add(svg, "text", { class: "middle down-name", x: x(from) + width / 2, y }, text);
  }
}

/**
 * @param {Strip} strip
 * @param {OverTime} overTime
 */
function drawRequests(strip, { interval_ms: interval, served, not_served: missed }) {
  const { svg, x, top, bottom } = strip;
  const perSecond = (/** @type {number} */ count) => (count * 1000) / interval;
  const all = served.map((count, index) => count + missed[index]);
  const most = perSecond(Math.max(1, ...all));
  const unit = 10 ** Math.floor(Math.log10(most)) / 2;
  const highest = Math.ceil(most / unit) * unit;
  const y = (/** @type {number} */ rate) => bottom - (rate / highest) * (bottom - top);
  const area = (/** @type {number[]} */ counts) => `M${x(0)} ${bottom}${counts.map((count, index) => `V${y(perSecond(count)).toFixed(1)}H${x((index + 1) * interval).toFixed(1)}`).join("")}V${bottom}z`;
  drawFrame(strip, "Requests per second", [["served", "■ served"], ["missed", "■ not served"]], [0, highest / 2, highest].map((rate) => [y(rate), rate.toLocaleString("en")]));
  add(svg, "path", { class: "missed", d: `${area(all)}${area(served)}`, "fill-rule": "evenodd" });
  add(svg, "path", { class: "served", d: area(served) });
}

/**
 * The scale is logarithmic: a request that waits for a failover takes a thousand times as long as the others.
 * @param {Strip} strip
 * @param {OverTime} overTime
 */
function drawLatency(strip, { interval_ms: interval, median_ms: medians, slowest_ms: slowest }) {
  const { svg, x, top, bottom } = strip;
  const power = (/** @type {number} */ ms) => Math.log10(Math.max(0.01, ms));
  const known = [...medians, ...slowest].flatMap((ms) => (ms === null ? [] : [power(ms)]));
  const low = Math.floor(Math.min(0, ...known));
  const high = Math.ceil(Math.max(1, ...known));
  const y = (/** @type {number} */ ms) => bottom - ((power(ms) - low) / (high - low)) * (bottom - top);
  const decades = Array.from({ length: high - low + 1 }, (_, index) => Number(`1e${low + index}`));
  drawFrame(strip, "Latency of served requests", [["median", "● median"], ["slowest", "● slowest"]], decades.map((ms) => [y(ms), ms < 1000 ? `${ms} ms` : `${ms / 1000} s`]));
  const dots = (/** @type {(number | null)[]} */ all) => all.map((ms, index) => (ms === null ? "" : `M${x((index + 0.5) * interval).toFixed(1)} ${y(ms).toFixed(1)}h0`)).join("");
  add(svg, "path", { class: "dots slowest", d: dots(slowest) });
  add(svg, "path", { class: "dots median", d: dots(medians) });
}

/**
 * The title of a plot with its legend, and its horizontal lines with their numbers.
 * @param {Strip} strip
 * @param {string} title
 * @param {[string, string][]} legend classes and words
 * @param {[number, string][]} levels
 */
function drawFrame({ svg, right, top }, title, legend, levels) {
  const head = add(svg, "text", { class: "head", x: 0, y: top - 9 });
  add(head, "tspan", { class: "title" }, title);
  for (const [mark, words] of legend) add(head, "tspan", { class: mark, dx: 8 }, words);
  for (const [y, number] of levels) {
    add(svg, "line", { class: "grid", x1: GUTTER, x2: right, y1: y, y2: y });
    add(svg, "text", { class: "number", x: GUTTER - 6, y: y + 4 }, number);
  }
}
