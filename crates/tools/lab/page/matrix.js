// What the nodes think of each other: a row for each node with its opinions, a column for each node that they are about.

import { add, lasting } from "lab/dom.js";
import { accusers } from "lab/states.js";

/** @typedef {import("./types.js").NodeState} NodeState */

const SIGNS = { ok: "✓", waiting: "…", pfail: "?", fail: "✗", unknown: "–", meeting: "+", self: "" };

/** @typedef {keyof typeof SIGNS} Opinion */

/** @type {[Opinion, string][]} */
const LEGEND = [["ok", "answers"], ["waiting", "no answer yet"], ["pfail", "thinks it is down (PFAIL)"], ["fail", "failed (FAIL)"], ["unknown", "does not know it"]];

export class Matrix {
  /**
   * @param {HTMLElement} parent
   * @param {string[]} names
   * @param {(viewer: number, subject: number) => void} choose
   * @param {(text: string) => void} say what a cell means, while it is looked at
   */
  constructor(parent, names, choose, say) {
    this.names = names;
    this.say = say;
    /** @type {string[]} */
    this.meanings = [];
    this.choose = choose;
    parent.replaceChildren();
    const table = add(parent, "table", { class: "matrix", role: "grid", "aria-label": "What each node thinks of the others" });
    table.classList.toggle("dense", names.length > 16);
    table.classList.toggle("fine", names.length > 24);
    table.style.setProperty("--nodes", String(names.length));
    const legend = add(parent, "p", { class: "signs", "aria-hidden": "true" });
    for (const [opinion, meaning] of LEGEND) add(legend, "span", { class: opinion, "data-sign": SIGNS[opinion] }, meaning);
    add(legend, "span", { class: "reports", "data-sign": "x/y" }, "masters' reports: has/needs for FAIL");
    add(legend, "span", { class: "voters", "data-sign": "●" }, "a master");
    const head = add(add(table, "thead"), "tr");
    add(head, "td");
    names.forEach((name) => add(add(head, "th", { scope: "col" }), "span", {}, name));
    const body = add(table, "tbody");
    this.rows = names.map((name) => {
      const row = add(body, "tr");
      add(row, "th", { scope: "row" }, name);
      return row;
    });
    this.cells = this.rows.map((row, viewer) => names.map((_, subject) => add(row, "td", { tabindex: viewer === 0 && subject === 1 ? 0 : -1 })));
    // One listener for all cells: a large cluster has thousands.
    const on = (/** @type {string} */ type, /** @type {(viewer: number, subject: number, event: Event) => void} */ action) =>
      body.addEventListener(type, (event) => {
        const cell = /** @type {Element} */ (event.target).closest("td");
        const viewer = this.rows.findIndex((row) => row === cell?.parentElement);
        if (cell && viewer >= 0) action(viewer, this.cells[viewer].indexOf(cell), event);
      });
    on("click", (viewer, subject) => this.choose(viewer, subject));
    on("focusin", (viewer, subject) => this.tell(viewer, subject));
    on("mouseover", (viewer, subject) => this.tell(viewer, subject));
    on("keydown", (viewer, subject, event) => this.key(/** @type {KeyboardEvent} */ (event), viewer, subject));
    table.addEventListener("mouseleave", () => say(""));
    /** @type {string[]} */
    this.drawn = [];
  }

  /**
   * @param {KeyboardEvent} event
   * @param {number} viewer
   * @param {number} subject
   */
  key(event, viewer, subject) {
    if (event.ctrlKey || event.altKey || event.metaKey) return;
    const step = { ArrowRight: [0, 1], ArrowLeft: [0, -1], ArrowDown: [1, 0], ArrowUp: [-1, 0] }[event.key];
    if (event.key === "Enter" || event.key === " ") this.choose(viewer, subject);
    else if (step) {
      const next = this.cells[viewer + step[0]]?.[subject + step[1]];
      if (next) {
        this.cells[viewer][subject].setAttribute("tabindex", "-1");
        next.setAttribute("tabindex", "0");
        next.focus();
      }
    } else return;
    event.preventDefault();
    event.stopPropagation();
  }

  /**
   * @param {number} viewer
   * @param {number} subject
   */
  tell(viewer, subject) {
    this.say(this.meanings[viewer * this.names.length + subject] ?? "");
  }

  /**
   * @param {NodeState[]} states
   * @param {number} ms
   */
  draw(states, ms) {
    states.forEach((state, viewer) => {
      const runs = state.process === "runs";
      const waits = runs ? Object.entries(state.waits ?? {}).filter(([, since]) => ms - since > 250) : [];
      const key = runs ? JSON.stringify([state.thinks, state.told, waits.map(([it]) => it), state.master, state.slots > 0, state.majority]) : state.process;
      if (this.drawn[viewer] === key) return;
      this.drawn[viewer] = key;
      this.rows[viewer].classList.toggle("gone", !runs);
      this.rows[viewer].firstElementChild?.classList.toggle("voter", runs && state.slots > 0);
      this.cells[viewer].forEach((cell, subject) => {
        const [opinion, meaning] = this.belief(state, viewer, subject, ms);
        const index = viewer * this.names.length + subject;
        if (this.meanings[index] === meaning) return;
        this.meanings[index] = meaning;
        cell.className = opinion;
        const votes = opinion === "pfail" ? accusers(state, viewer, subject).length : 0;
        // The sign is drawn by the style sheet: a screen reader hears what it means.
        cell.dataset.sign = votes ? `${SIGNS[opinion]} ${votes}/${state.majority}` : SIGNS[opinion];
        cell.setAttribute("aria-label", meaning);
      });
    });
  }

  /**
   * @param {NodeState} state
   * @param {number} viewer
   * @param {number} subject
   * @param {number} ms
   * @returns {[Opinion, string]}
   */
  belief(state, viewer, subject, ms) {
    const [viewerName, subjectName] = [this.names[viewer], this.names[subject]];
    if (state.process !== "runs") return ["unknown", `${viewerName} ${state.process === "paused" ? "is paused" : "is dead"}, so it has no view of the other nodes`];
    if (viewer === subject) return ["self", `${viewerName} itself`];
    const accuse = accusers(state, viewer, subject);
    const told = state.told?.[subject] ?? [];
    const sources = told.length ? ` ${told.map((place) => this.names[place]).join(" and ")} reported ${subjectName} as unreachable.` : "";
    const since = state.waits?.[subject];
    switch (state.thinks[subject]) {
      case "F":
        return ["fail", `${viewerName} has marked ${subjectName} as failed (FAIL).${sources}`];
      case "P":
        return ["pfail", `${viewerName} thinks ${subjectName} is down (PFAIL).${sources} To mark ${subjectName} as FAIL, ${state.majority} masters must report it down; so far ${accuse.length} did.`];
      case "m":
        return ["meeting", `${viewerName} is in a handshake with ${subjectName}`];
      case "o":
        if (since !== undefined && ms - since > 250) return ["waiting", `${viewerName} has been waiting for an answer from ${subjectName} for ${lasting(ms - since)}.${sources}`];
        return ["ok", `${viewerName} gets answers from ${subjectName}, and considers it healthy.${sources}`];
      default:
        return ["unknown", `${viewerName} does not know ${subjectName}`];
    }
  }
}
