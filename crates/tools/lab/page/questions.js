// Why, and why not: asks the engine, and shows its answer.

import { byId, clock } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { report } from "lab/notice.js";
import { remediesFor } from "lab/remedies.js";
import { inputOf } from "lab/runs.js";
import { drawWhy, subjectOf } from "lab/story.js";

/** @typedef {import("./types.js").Question} Question */
/** @typedef {import("./types.js").Why} Why */
/** @typedef {import("./stage.js").Stage} Stage */
/** @typedef {import("./screen.js").Screen} Screen */

export class Questions {
  /**
   * @param {Screen} screen
   * @param {(stage: Stage, change: (plan: import("./types.js").Plan) => void) => void} tryOut repeats a run with a remedy
   */
  constructor(screen, tryOut) {
    this.screen = screen;
    this.tryOut = tryOut;
    byId("why").addEventListener("click", () => this.askNow());
  }

  /**
   * @param {Stage} stage
   * @param {Question} question
   * @param {import("./types.js").LossGroup[]} [groups] the lost writes that a question about losses means
   */
  async ask(stage, question, groups = stage.run.lossGroups) {
    this.screen.time.halt();
    try {
      this.show(await ask({ ask: "why", ...inputOf(stage.plan), until: stage.ms, ...question }));
      if (!question.losses || !groups.length) return;
      byId("why-panel").querySelector("h2")?.after(remediesFor(stage, groups, (change) => this.tryOut(stage, change)));
    } catch (error) {
      report(error);
    }
  }

  /** Why the event of the sentence happened. */
  askNow() {
    const { stage, stages, time } = this.screen;
    const line = time.player.lines[time.player.line];
    if (line?.ask) void this.ask(stages[line.side ?? -1] ?? stage, line.ask);
    else if (line) this.show(whyDone(line));
  }

  /**
   * Why a node thinks what it thinks of another one.
   * @param {Stage} stage
   * @param {number} viewer
   * @param {number} subject
   */
  askBelief(stage, viewer, subject) {
    const [node, belief] = [stage.run.nodes[viewer], stage.run.nodes[subject]];
    return viewer === subject ? this.ask(stage, { role: node }) : this.ask(stage, { node, belief });
  }

  /** @param {Why} answer */
  show(answer) {
    const panel = byId("why-panel");
    drawWhy(panel, answer, (ms) => this.screen.time.seek(ms), () => this.close());
    panel.hidden = false;
    document.body.classList.add("asks");
    panel.focus({ preventScroll: true });
    panel.scrollTop = 0;
    panel.scrollIntoView({ block: panel.offsetHeight < innerHeight / 2 ? "nearest" : "start" });
  }

  close() {
    byId("why-panel").hidden = true;
    document.body.classList.remove("asks");
  }
}

/**
 * What was done to the cluster has no cause in it.
 * @param {import("./types.js").Line} line
 * @returns {Why}
 */
function whyDone(line) {
  const event = `At ${clock(line.t)}, ${subjectOf(line)}${line.what}.`;
  const remark = "You or the scenario did that to the cluster.";
  return { title: "this event has no cause inside the cluster", happened: true, remarks: [`${event} ${remark}`], steps: [], refused: [] };
}
