// Chooses the requests that are on the stage, and writes them out below it. A client sends far more than a reader can follow.

import { resultOf } from "lab/actors.js";
import { add, counted } from "lab/dom.js";

/** @typedef {import("./types.js").ClientRequest} ClientRequest */
/** @typedef {import("./types.js").Run} Run */

/** The most clients on the stage. */
export const MOST_CLIENTS = 4;
/** While the run plays, a client's request stays for this long, in real ms. */
const READING = 1200;
/** A request stays after its end for this long, in virtual ms, unless another one follows. */
const STAYS = { client: 2000, terminal: 5000, node: 1500 };

export class RequestChoice {
  constructor() {
    /** By client: its request on the stage, and the real time at which it was chosen. @type {Map<string, [ClientRequest, number]>} */
    this.shown = new Map();
  }

  /**
   * One request of each client, the last one of any terminal, and the last key that a node moved.
   * @param {ClientRequest[]} requests those around the moment
   * @param {string[]} clients
   * @param {number} ms
   * @param {boolean} plays
   */
  choose(requests, clients, ms, plays) {
    const isCurrent = (/** @type {ClientRequest} */ it) => it.from <= ms + 1e-6 && (it.to === null || ms < it.to + STAYS[it.sender]);
    const current = requests.filter(isCurrent).sort((a, b) => a.from - b.from);
    const ofClient = (/** @type {string} */ name) => {
      const own = current.filter((it) => it.sender === "client" && it.who === name);
      const ended = own.filter((it) => it.to !== null && it.to <= ms);
      const [last, since] = this.shown.get(name) ?? [];
      if (plays && last && last.from <= ms && performance.now() - (since ?? 0) < READING) return last;
      const later = plays && last ? ended.filter((it) => it.from > Math.max(last.from, ms - 1000)) : [];
      const latest = own.findLast((it) => ended.includes(it) || ms - it.from > 50);
      const next = later.reduce((best, it) => (best && best.interest > it.interest ? best : it), later.length ? undefined : latest);
      if (next) this.shown.set(name, [next, performance.now()]);
      return next;
    };
    const lastOf = (/** @type {string} */ sender) => current.findLast((it) => it.sender === sender);
    return [lastOf("terminal"), lastOf("node"), ...clients.map(ofClient)].flatMap((it) => (it ? [it] : []));
  }

  /**
   * The same at a stop of a lesson: nothing that the stop before could show as done, and first of all what a client waits for.
   * @param {ClientRequest[]} requests
   * @param {string[]} clients
   * @param {number} since the time of the stop before
   * @param {number} ms
   */
  atStop(requests, clients, since, ms) {
    const news = requests.filter((it) => it.to === null || it.to > since);
    const chosen = this.choose(news, clients, ms, false);
    const unanswered = clients.filter((name) => !chosen.some((it) => it.who === name));
    const waiting = unanswered.flatMap((name) => news.find((it) => it.who === name && it.from <= ms && (it.to ?? Infinity) > ms) ?? []);
    // Redirections have no times of their own, so only the first node is known to have been asked by now.
    return [...chosen, ...waiting.map((it) => ({ ...it, hops: it.hops.slice(0, 1) }))];
  }
}

/**
 * Whether a request was served by a node that has stopped serving since. Its arrow would suggest that all is well.
 * @param {ClientRequest} request
 * @param {import("./states.js").StateHistory} history
 * @param {number} ms
 */
export function isOutdated(request, history, ms) {
  const last = request.hops.length - 1;
  const serves = (/** @type {number} */ at) => {
    const { process, ok } = history.at(at)[request.hops[last].node];
    return process === "runs" && ok;
  };
  return resultOf(request, last, ms)[0] === "answered" && (serves(request.from) || serves(request.to ?? ms)) && !serves(ms);
}

/**
 * A request in one line: the command, and the reply of each node.
 * @param {ClientRequest} request
 * @param {string[]} names
 * @param {number} ms
 */
export function requestInWords(request, names, ms) {
  const hops = request.hops.map(({ node, reply }, index) => {
    const [mark, word] = resultOf(request, index, ms);
    return ` → ${names[node]}: ${mark === "waits" ? word : (reply ?? word)}`;
  });
  return `${request.words.join(" ")}${hops.join("")}`;
}

/**
 * The lines below the ring: the last command of a terminal, and the counters of each client.
 * @param {HTMLElement} parent
 * @param {Run} run
 * @param {ClientRequest[]} requests
 * @param {number} ms
 */
export function drawRequestLines(parent, run, requests, ms) {
  const words = (/** @type {string} */ who) => requests.filter((it) => it.who === who).map((it) => requestInWords(it, run.nodes, ms)).join("");
  const lines = run.clients.slice(0, MOST_CLIENTS).map(({ name, interval, ok, errors }) => {
    const sum = (/** @type {number[]} */ counts) => counts.slice(0, Math.floor(ms / interval)).reduce((a, b) => a + b, 0);
    // The list has the exact requests of an application, and counts by interval would lag behind it.
    if (run.applications?.names.includes(name)) return [name, "", words(name)];
    return [name, `${counted(sum(ok), "request")} answered, ${counted(sum(errors), "error")}`, words(name)];
  });
  const typed = requests.find((it) => it.sender === "terminal");
  // The terminal keeps its line while it is silent, so that the ring keeps its size.
  if (run.programs.length || typed) lines.unshift(typed ? [typed.who, "", words(typed.who)] : ["", "", ""]);
  const key = JSON.stringify(lines);
  if (parent.dataset.key === key) return;
  parent.dataset.key = key;
  parent.replaceChildren();
  for (const [name, counts, command] of lines) {
    const line = add(parent, "p");
    add(line, "b", {}, name);
    add(line, "span", {}, ` ${counts} `);
    add(line, "code", {}, command);
  }
}
