// The requests of the user's own programs as a searchable list, beside their output. Both follow the moment that is shown.

import { add, byId, clock, counted, lasting } from "lab/dom.js";

/** @typedef {import("./types.js").Applications} Applications */
/** @typedef {import("./types.js").SentRequest} SentRequest */

/** The list has this many rows at a time. */
const PAGE = 200;

export class ApplicationPanel {
  /**
   * @param {import("./stage.js").Stage} stage
   * @param {Applications} applications
   * @param {(ms: number) => void} seek
   */
  constructor(stage, applications, seek) {
    this.stage = stage;
    this.applications = applications;
    this.seek = seek;
    /** The requests that pass the filters. @type {SentRequest[]} */
    this.matches = [];
    /** The match in the first row. */
    this.first = 0;
    const { names, failure, omissions, output } = applications;
    document.body.classList.add("has-application");
    // The requests matter more than the plots here, but the verdict stays first.
    byId("lab").before(byId("result"));
    byId("lab").after(byId("outcome"));
    byId("application-panel").hidden = false;
    byId("application-title").textContent = failure ?? `The requests of ${names.join(", ")}`;
    byId("application-title").classList.toggle("bad", failure !== null);
    byId("omissions").textContent = omissions.length ? `Not complete: ${omissions.join("; ")}. Run it with --requests and -v for more.` : "";
    for (const { t, who, text } of output) {
      add(byId("printed"), "li", { title: clock(t) }, this.withHost(who, text)).addEventListener("click", () => seek(t));
    }
    if (!output.length) byId("output-title").textContent = "No output";
    byId("filters").addEventListener("input", () => this.filter());
    byId("earlier-requests").addEventListener("click", () => this.drawRows(this.first - PAGE));
    byId("later-requests").addEventListener("click", () => this.drawRows(this.first + PAGE));
    this.filter();
  }

  /** Goes to the request that went wrong; false if there is none. */
  openWorst() {
    const request = this.applications.requests[this.applications.worst ?? -1];
    if (request) this.choose(request);
    return Boolean(request);
  }

  /** @param {SentRequest} request */
  choose(request) {
    this.stage.chosenRequest = request;
    this.seek(request.to ?? this.stage.run.end);
  }

  filter() {
    const [search, problems, handshakes] = byId("filters").querySelectorAll("input");
    const words = search.value.toLowerCase().split(/\s+/).filter(Boolean);
    const { requests } = this.applications;
    this.matches = requests.filter((it) => {
      const text = `${this.nodeOf(it)} ${this.withHost(it.who, it.asked)} ${it.outcome} ${it.notes}`.toLowerCase();
      const isWanted = it.mark || (!problems.checked && (!it.isHandshake || handshakes.checked || words.length));
      return isWanted && words.every((word) => text.includes(word));
    });
    byId("request-count").textContent = `${this.matches.length.toLocaleString("en")} of ${counted(requests.length, "request")}`;
    this.drawRows(0);
    this.draw();
  }

  /** Marks the request and the printed line of the moment. */
  draw() {
    const { ms, chosenRequest } = this.stage;
    const chosen = chosenRequest ? this.matches.indexOf(chosenRequest) : -1;
    const index = chosen >= 0 ? chosen : this.matches.findLastIndex((it) => it.from <= ms);
    if (Math.max(0, index) < this.first || index >= this.first + PAGE) this.drawRows(index - PAGE / 2);
    markCurrent(byId("sent"), index - this.first);
    markCurrent(byId("printed"), this.applications.output.findLastIndex((it) => it.t <= ms));
  }

  /** @param {number} first */
  drawRows(first) {
    this.first = Math.max(0, first);
    byId("earlier-requests").hidden = this.first === 0;
    byId("later-requests").hidden = this.first + PAGE >= this.matches.length;
    byId("sent").replaceChildren();
    byId("sent").closest(".scrolls")?.scrollTo(0, 0);
    for (const request of this.matches.slice(this.first, this.first + PAGE)) {
      const row = add(byId("sent"), "tr", { class: request.mark });
      const wait = (request.to ?? this.stage.run.end) - request.from;
      // The button is for the keyboard; its click reaches the row.
      add(add(row, "td"), "button", { type: "button" }, clock(request.from));
      row.addEventListener("click", () => this.choose(request));
      add(row, "td", { title: `connection ${request.connection}` }, this.nodeOf(request));
      add(add(row, "td"), "code", {}, this.withHost(request.who, request.asked));
      const reply = add(row, "td");
      add(reply, "code", {}, request.outcome);
      if (request.notes) add(reply, "b", {}, request.notes);
      add(row, "td", {}, wait < 10 ? `${wait.toFixed(1)} ms` : lasting(wait));
    }
  }

  /** @param {SentRequest} request */
  nodeOf({ node }) {
    return this.stage.run.nodes[node ?? -1] ?? "?";
  }

  /** @param {string} who @param {string} text */
  withHost(who, text) {
    return this.applications.names.length > 1 ? `${who}: ${text}` : text;
  }
}

/**
 * Marks a child, and scrolls its box to it, but not the page.
 * @param {HTMLElement} list
 * @param {number} index
 */
function markCurrent(list, index) {
  const [last, next, box] = [list.querySelector("[aria-current]"), list.children[index], list.closest(".scrolls")];
  if (last === next) return;
  last?.removeAttribute("aria-current");
  if (!next || !box) return;
  next.setAttribute("aria-current", "true");
  const [inner, outer] = [next.getBoundingClientRect(), box.getBoundingClientRect()];
  if (inner.top < outer.top + inner.height || inner.bottom > outer.bottom) box.scrollTop += inner.top - outer.top - outer.height / 2;
}
