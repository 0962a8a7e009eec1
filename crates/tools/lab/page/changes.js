// What the reader changes: the timeline, the node timeout, the version of the servers, the seed, and the branches. All of it
// can be taken back.

import { addButton, add, byId, clock, lasting } from "lab/dom.js";
import { notify, report } from "lab/notice.js";
import { allows, allowsSetting, changeSetting, idleActs, timeOfAct, timeoutOf, versionOf, whyIdle, wordsOf } from "lab/plan.js";
import { isRecorded } from "lab/recorded-page.js";
import { whyNothingIsLost } from "lab/sides.js";

/** @typedef {import("./types.js").Entry} Entry */
/** @typedef {import("./types.js").Plan} Plan */
/** @typedef {import("./screen.js").Screen} Screen */
/** Tells the reader why a change was refused. @typedef {(error: unknown) => void} Refuse */

export class Changes {
  /** @param {Screen} screen */
  constructor(screen) {
    this.screen = screen;
    this.branches = screen.branches;
    /** The versions that a node can be: their names in scenarios, and what they stand for. @type {[string, string][]} */
    this.servers = [];
    byId("undo").addEventListener("click", () => this.undo());
    byId("dice").addEventListener("click", () => void this.changeAll((plan) => (plan.seed = String((BigInt(plan.seed) + 1n) % 2n ** 64n))));
    const timeout = /** @type {HTMLInputElement} */ (byId("timeout"));
    timeout.addEventListener("input", () => (byId("timeout-now").textContent = lasting(Number(timeout.value))));
    timeout.addEventListener("change", () => void this.changeAll((plan) => (plan.timeout = Number(timeout.value))));
    const server = /** @type {HTMLSelectElement} */ (byId("server"));
    server.addEventListener("change", () => void this.changeAll((plan) => (plan.version = server.value)));
  }

  /** @param {[string, string][]} servers */
  offer(servers) {
    this.servers = servers;
    for (const [name, title] of servers) add(byId("server"), "option", { value: name }, title);
  }

  /**
   * Changes the whole run, not one moment of it: the reader sees it from its first event on.
   * @param {(plan: Plan) => void} change
   * @param {Refuse} [refuse]
   */
  changeAll(change, refuse) {
    return this.change(change, () => this.screen.showFromFirstEvent(), refuse);
  }

  /**
   * @param {(plan: Plan) => void} change
   * @param {() => Promise<void>} [show]
   * @param {Refuse} [refuse]
   * @returns {Promise<boolean>} whether the change was made
   */
  async change(change, show = () => this.screen.show(true), refuse = report) {
    this.branches.change(change);
    try {
      await show();
      keepFocus();
      return true;
    } catch (error) {
      this.branches.undo();
      this.draw();
      refuse(error);
      return false;
    }
  }

  /**
   * Does something to the cluster, now.
   * @param {Entry} entry
   * @param {Refuse} [refuse]
   * @returns {Promise<boolean>} whether it was done
   */
  async act(entry, refuse) {
    // Behind everything that belongs to this moment.
    const at = Math.floor(this.screen.time.ms) + 1;
    if (!(await this.change((plan) => plan.acts.push({ at: `${at}ms`, ...entry }), undefined, refuse))) return false;
    const { plan, run, history } = this.screen.stage;
    const remark = entry.partition && !plan.scenario.exercise ? whyNothingIsLost(run, history, at) : "";
    notify(`${clock(at)}: ${wordsOf(entry)}${remark && `\n${remark}`}`);
    if (entry.cli) this.screen.views.showTerminal(entry.as, at);
    if (idleActs(plan, run).includes(plan.acts.length - 1)) notify(`This has no effect: ${wordsOf(entry)}. ${whyIdle(entry)}`);
    return true;
  }

  /**
   * Drops or delays a message, and stays at the moment, where the next one may be waiting.
   * @param {Entry} entry
   */
  async hit(entry) {
    notify(wordsOf(entry));
    await this.change((plan) => plan.acts.push(entry), () => this.screen.show(false));
    this.screen.views.focusMessages(this.screen.stage);
  }

  /**
   * Changes a setting of all nodes.
   * @param {string} name
   * @param {string} value empty for that of the scenario
   * @param {Refuse} refuse
   */
  set(name, value, refuse) {
    return this.change((plan) => changeSetting(plan, name, value), () => this.screen.show(false), refuse);
  }

  /**
   * Starts again with another number of nodes. The reader's acts name nodes of the old cluster, so they stay behind in its branch.
   * @param {import("./types.js").ClusterSize} size
   * @param {Refuse} refuse
   */
  async resize(size, refuse) {
    const origin = this.branches.now;
    const hasActs = origin.plan.acts.length > 0;
    if (hasActs) this.branches.fork();
    const isMade = await this.changeAll((plan) => Object.assign(plan, { size, acts: [] }), refuse);
    if (hasActs && isMade) notify("The new cluster starts without your faults. The previous branch keeps them.");
    if (hasActs && !isMade) {
      this.branches.abandon(origin);
      this.draw();
    }
    return isMade;
  }

  /**
   * Makes a change in a new branch, and shows the two side by side.
   * @param {(plan: Plan) => void} change
   */
  tryOut(change) {
    const origin = this.branches.now;
    this.branches.fork();
    this.branches.beside = origin;
    return this.change(change, () => this.screen.show(false));
  }

  undo() {
    if (!this.branches.undo()) return;
    notify("The change is undone.");
    this.screen.show(false).then(keepFocus, report);
  }

  /** Another try from here, beside this one. */
  fork() {
    if (isRecorded()) return;
    this.branches.fork();
    notify("Started a new branch. The previous branch is kept.");
    this.screen.show(false).catch(report);
  }

  /** Shows two branches side by side, or one again. */
  compare() {
    if (this.branches.all.length < 2) return;
    this.branches.compare();
    this.screen.show(false).catch(report);
  }

  draw() {
    const { plan, before, diagnosis } = this.branches.now;
    const acts = byId("acts");
    acts.replaceChildren();
    const idle = idleActs(plan, this.screen.stage.run);
    plan.acts.forEach((entry, index) => {
      const item = add(acts, "li", { class: idle.includes(index) && "idle" });
      const at = timeOfAct(plan, this.screen.stage.run, index);
      addButton(item, `${(at / 1000).toFixed(1)} s ${wordsOf(entry)}${idle.includes(index) ? ": no effect" : ""}`, () => this.screen.time.seek(at), { title: `${wordsOf(entry)}: go to this moment` });
      const takeBack = () => void this.change((plan) => plan.acts.splice(index, 1));
      addButton(item, "×", takeBack, { "aria-label": `Undo: ${wordsOf(entry)}` });
    });
    acts.scrollLeft = acts.scrollWidth;
    /** @type {HTMLButtonElement} */ (byId("undo")).disabled = !before.length;
    /** @type {HTMLInputElement} */ (byId("timeout")).value = String(timeoutOf(plan));
    byId("timeout-now").textContent = lasting(timeoutOf(plan));
    byId("timeout").hidden = byId("timeout-label").hidden = !allowsSetting(plan, "cluster-node-timeout");
    byId("server").hidden = byId("dice").hidden = !allows(plan);
    byId("operate").hidden = !allows(plan, "partition");
    byId("seed").textContent = `seed ${plan.seed}`;
    /** @type {HTMLSelectElement} */ (byId("server")).value = versionOf(plan);
    byId("hint").textContent = diagnosis || plan.scenario.exercise || plan.acts.length || plan.scenario.timeline?.length ? "" : "Click a node to break it.";
    this.drawTabs();
  }

  drawTabs() {
    const tabs = byId("tabs");
    tabs.replaceChildren();
    this.branches.all.forEach(({ plan }, index) => {
      const { name, description } = plan.scenario;
      const choose = () => {
        this.branches.choose(index);
        this.screen.show(false).catch(report);
      };
      const isShown = this.branches.shown.includes(this.branches.all[index]);
      addButton(tabs, this.branches.titleOf(plan), choose, { "aria-pressed": isShown ? "true" : "false", title: [name, description].flat().join("\n") });
    });
    addButton(tabs, "+ Branch", () => this.fork(), { class: "engine", title: "Keep this run, and try other changes in a copy of it (key: b)" });
    if (this.branches.all.length < 2) return;
    const isBeside = Boolean(this.branches.beside);
    addButton(tabs, "Side by side", () => this.compare(), { id: "compare", "aria-pressed": isBeside ? "true" : "false", title: "Compare two branches at the same moment (key: c)" });
  }
}

/** The menu of the node is gone: the keyboard goes on where time does. */
function keepFocus() {
  const focused = document.activeElement;
  if (focused === document.body || focused?.closest(".ring")) byId("play").focus({ preventScroll: true });
}
