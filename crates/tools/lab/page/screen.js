// The runs on the screen, all at the same moment: that of the current branch, and the one beside it if two are compared.

import { Contrast, SIDES } from "lab/contrast.js";
import { byId, clock } from "lab/dom.js";
import { drawElection, electionAt } from "lab/election.js";
import { messageInWords } from "lab/messages.js";
import { notify } from "lab/notice.js";
import { aboutOf } from "lab/plan.js";
import { Player, timeOf } from "lab/play.js";
import { isRecorded } from "lab/recorded-page.js";
import { lossesInWords } from "lab/remedies.js";
import { runOf } from "lab/runs.js";
import { drawSentence } from "lab/sentence.js";
import { Stage, USUAL } from "lab/stage.js";
import { drawStory, markStory } from "lab/story.js";
import { Transport, calm } from "lab/transport.js";
import { Verdict } from "lab/verdict.js";
import { Views } from "lab/views.js";

/** @typedef {import("./branches.js").Branches} Branches */
/** @typedef {import("./types.js").Run} Run */

/**
 * @typedef {object} Listeners
 * @property {() => void} shown another run is on the screen
 * @property {() => void} moved another moment is on the screen
 * @property {() => void} chosen the reader has chosen another view
 * @property {import("./views.js").Ask} ask the reader asks about the current run
 * @property {() => number} stop where time has to stop next; Infinity if nowhere
 */

export class Screen {
  /**
   * @param {Branches} branches
   * @param {Omit<import("./stage.js").Choices, "moment" | "loaded">} choices
   * @param {Listeners} listeners
   */
  constructor(branches, choices, listeners) {
    this.branches = branches;
    this.choices = { ...choices, moment: (/** @type {number} */ ms) => this.time.seek(ms), loaded: () => this.views.draw(this.stage) };
    this.listeners = listeners;
    /** The runs on the screen, in the order of their branches. @type {Stage[]} */
    this.stages = [];
    /** What is different, if there are two. @type {Contrast | null} */
    this.contrast = null;
    this.time = new Transport({
      moved: () => this.draw(),
      ended: () => this.time.player.lines.length && notify("Nothing more happens in this run."),
      stop: listeners.stop,
    });
    this.views = new Views({
      seek: (ms) => this.time.seek(ms),
      changed: () => {
        this.draw();
        listeners.chosen();
      },
      ask: listeners.ask,
      open: (packet) => choices.message(this.stage, packet),
      stepMessage: (way) => void this.stepMessage(way),
    });
    this.verdict = new Verdict((ms) => this.time.seek(ms));
    /** The number of the last request for runs: answers to older ones are not shown. */
    this.asked = 0;
    /** What the election was drawn from: it is drawn again only if that changes. */
    this.electionDrawn = "";
  }

  /** The run of the current branch. */
  get stage() {
    return this.stages.find((stage) => stage.plan === this.branches.now?.plan) ?? this.stages[0];
  }

  /**
   * Makes the run of the current branch, and of the one beside it, and shows them where the reader was.
   * @param {boolean} plays whether time goes on from there
   */
  async show(plays) {
    const turn = ++this.asked;
    const branch = this.branches.now;
    this.time.pause();
    const timer = setTimeout(() => turn === this.asked && document.body.classList.add("busy"), 150);
    try {
      /** @type {Run[]} */
      const runs = [];
      const plans = this.branches.shown.map((shown) => shown.plan);
      for (const plan of plans) runs.push(await runOf(plan));
      if (turn !== this.asked) return;
      this.begin(plans, runs);
      this.listeners.shown();
      this.time.seek(branch.ms);
      if (plays && !calm.matches) this.time.play();
    } finally {
      clearTimeout(timer);
      document.body.classList.remove("busy");
    }
  }

  /** Makes the runs, and plays them from shortly before their first event, or from the start if they have none. */
  async showFromFirstEvent() {
    await this.show(false);
    const first = this.time.player.lines[0];
    this.time.seek(first ? Math.max(0, timeOf(first) - 800) : 0);
    if (!calm.matches) this.time.play();
  }

  /**
   * Puts one or two runs on the screen, in the place of those before.
   * @param {import("./types.js").Plan[]} plans
   * @param {Run[]} runs
   */
  begin(plans, runs) {
    const [one, other] = runs;
    this.contrast = other ? new Contrast([one, other]) : null;
    const { lines, end } = this.contrast ?? one;
    this.time.player = new Player(lines, end);
    document.body.classList.toggle("compares", Boolean(other));
    byId("other").hidden = byId("other-lanes").hidden = !other;
    const last = this.stages;
    const parting = this.contrast?.parting && timeOf(this.contrast.parting);
    this.stages = plans.map((plan, index) => new Stage(plan, runs[index], this.choices, { side: index ? "other-" : "", end, parting }, last[index]));
    this.drawTitles();
    this.drawRun(this.stage.run);
  }

  drawTitles() {
    const [one, other] = this.stages;
    const hasLosses = this.stages.some(({ run }) => run.lost);
    const title = (/** @type {Stage} */ stage, /** @type {string} */ side) =>
      `${side}: ${hasLosses ? `${lossesInWords(stage)} · ` : ""}${this.branches.titleOf(stage.plan)}`;
    byId("ring-title").textContent = other ? title(one, SIDES[0]) : "The cluster";
    byId("other-title").textContent = other ? title(other, SIDES[1]) : "";
  }

  /**
   * Draws what is the same at each moment of a run.
   * @param {Run} run
   */
  drawRun(run) {
    const about = aboutOf(this.stage.plan, run.about);
    drawStory(byId("story"), this.time.player.lines, about, (index) => this.time.seekLine(index));
    const time = /** @type {HTMLInputElement} */ (byId("time"));
    time.max = String(this.time.player.end);
    this.electionDrawn = "";
    byId("meaning").textContent = "";
    this.views.begin(this.stage);
    byId("about").hidden = !about;
    byId("about-text").textContent = about;
    document.title = `${run.name} – rcsim lab`;
    this.verdict.draw(run, this.stage.plan);
  }

  draw() {
    const { stages, stage, time } = this;
    if (!stage) return;
    const lesson = this.branches.lesson;
    // A lesson has no text for the time between its steps, so it does not stand still there.
    if (lesson && lesson.stop < Infinity && (time.ms >= lesson.stop || !time.isPlaying)) {
      time.player.goTo(lesson.stop);
      lesson.arrive();
    }
    lesson?.follow(time.ms);
    this.branches.shown.forEach((branch) => (branch.ms = time.ms));
    stage.details = lesson?.details ?? USUAL;
    this.views.lend(lesson?.view, lesson?.steps[lesson.step].t ?? time.ms);
    stage.rumour = this.contrast ? undefined : this.views.shownNews;
    // A moving message can be seen for at least half a second of the reader's time.
    stages.forEach((it) => it.draw(time.ms, time.isPlaying ? Math.max(0.5, time.speed * 0.5) : 0, time.isPlaying));
    byId("clock").textContent = clock(time.ms);
    // Below the end of the run, the stage would be taken for its result.
    if (isRecorded()) byId("ring-title").textContent = `Replay: the cluster at ${clock(time.ms)}`;
    /** @type {HTMLInputElement} */ (byId("time")).value = String(Math.round(time.ms));
    byId("speed").textContent = time.isPlaying ? speedInWords(time.speed / 1000) : "";
    this.views.draw(stage);
    const line = time.player.lines[time.player.line];
    drawSentence(stages[line?.side ?? -1] ?? stage, line, this.contrast);
    if (!this.contrast) this.drawElection(stage);
    markStory(byId("story"), time.player.line);
    this.listeners.moved();
  }

  /**
   * Goes to the moment at which the next message is halfway, or the last one was.
   * @param {1 | -1} way
   */
  async stepMessage(way) {
    const { stage, time } = this;
    time.halt();
    const next = await stage.traffic.halfway(time.ms, way);
    if (stage !== this.stage) return;
    if (!next) return notify("There are no more messages.");
    time.seek(next.at);
    notify(`${clock(time.ms)}: ${messageInWords(next.packet, stage.run.nodes)}`);
  }

  resize() {
    this.stages.forEach((stage) => stage.lanes.resize());
  }

  /**
   * Shows more time in the lanes, or less.
   * @param {number} factor
   */
  zoom(factor) {
    this.stages.forEach((stage) => stage.lanes.zoom(factor));
  }

  /** @param {Stage} stage */
  drawElection({ run }) {
    const { player, ms } = this.time;
    const election = electionAt(run, ms);
    const panel = byId("election-panel");
    panel.hidden = !election;
    if (!election) return;
    const key = `${run.elections.indexOf(election)} ${this.time.isPlaying ? Math.round(Math.min(ms, election.to + 8) / 8) : `at ${ms}`} ${player.line}`;
    if (key !== this.electionDrawn) drawElection(panel, run, election, ms);
    this.electionDrawn = key;
  }
}

/** @param {number} speed as a multiple of real time */
function speedInWords(speed) {
  if (speed <= 0) return "";
  return speed >= 0.95 ? `${speed.toFixed(1)} × real time` : `${Math.round(1 / speed)} × slower`;
}
