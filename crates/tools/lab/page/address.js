// The address holds what is on the screen, so that a link shows the same to another reader.

import { ask } from "lab/engine.js";
import { packed, unpacked } from "lab/link.js";
import { answerOf, planOf, restoredPlan } from "lab/plan.js";
import { isRecorded } from "lab/recorded-page.js";

/** @typedef {import("./course.js").Course} Course */
/** @typedef {import("./lecture.js").Lecture} Lecture */
/** @typedef {import("./screen.js").Screen} Screen */
/** @typedef {import("./types.js").Json} Json */
/** @typedef {import("./types.js").Plan} Plan */

/** While time passes, the address follows at this interval, in ms. Browsers refuse a page that changes it more often. */
const INTERVAL = 400;

export class Address {
  /**
   * @param {Screen} screen
   * @param {Course} course
   * @param {Lecture} lecture
   */
  constructor(screen, course, lecture) {
    this.screen = screen;
    this.course = course;
    this.lecture = lecture;
    /** The fragment that this page has written or read last. */
    this.own = "";
    /** The place that it stands for. */
    this.place = "";
    this.timer = 0;
    /** The number of the last change of the address: an earlier one that is still being packed is dropped. */
    this.turn = 0;
    /** The number of links that are being opened. The screen does not show what they say yet. */
    this.opening = 0;
  }

  /** The fragment of a link. */
  async fragment() {
    const { now, beside, shown } = this.screen.branches;
    // On the way to a step of a lesson, the link leads to that step.
    const stop = this.screen.branches.lesson?.stop ?? Infinity;
    const ms = Math.round((stop < Infinity ? stop : now.ms) * 1000) / 1000;
    if (isRecorded()) return `#${Math.round(now.ms * 1000) / 1e6}s`;
    const view = {
      lesson: now.lesson && !beside ? now.lesson.step + 1 : undefined,
      introduction: now.lesson?.isAtIntroduction || undefined,
      beside: beside ? written(beside.plan) : undefined,
      isRight: beside && shown[1] === now ? true : undefined,
      lecture: this.lecture.isOn || undefined,
      tab: this.screen.views.linked,
    };
    return `#${await packed({ v: 1, ...written(now.plan), ms, ...view })}`;
  }

  /** Puts the moment into the address, soon. */
  remember() {
    if (!this.timer) this.timer = window.setTimeout(() => void this.write(), INTERVAL);
  }

  /** Puts a choice of the reader into the address, as soon as the page has drawn it. */
  rememberNow() {
    clearTimeout(this.timer);
    this.timer = window.setTimeout(() => void this.write());
  }

  /** The scenario and the step of its lesson. The browser's Back button leads from one such place to the one before. */
  placeNow() {
    const { plan, lesson } = this.screen.branches.now;
    return JSON.stringify([plan.from, plan.scenario.name, lesson?.step, lesson?.isAtIntroduction]);
  }

  async write() {
    this.timer = 0;
    const { stage, branches } = this.screen;
    if (!stage || stage.plan !== branches.now.plan || this.opening || document.body.dataset.embed) return;
    const turn = ++this.turn;
    const place = this.placeNow();
    const fragment = await this.fragment();
    // Another fragment is the reader's, and is about to be opened.
    if (turn !== this.turn || location.hash !== this.own || fragment === this.own) return;
    try {
      if (this.place && place !== this.place) history.pushState(null, "", fragment);
      else history.replaceState(null, "", fragment);
      this.own = fragment;
      this.place = place;
    } catch {
      // A page inside another one may have no address of its own. It works without.
    }
  }

  /** Shows what the address says; false if it says nothing new. */
  async open() {
    if (location.hash === this.own) return false;
    this.own = location.hash;
    this.turn += 1;
    if (isRecorded()) return this.openMoment();
    if (location.hash.length < 3 || location.hash === "#ring") return false;
    this.opening += 1;
    try {
      await this.openLink();
      this.place = this.placeNow();
      return true;
    } finally {
      this.opening -= 1;
    }
  }

  async openLink() {
    let link;
    try {
      link = await unpacked(location.hash.slice(1));
    } catch (error) {
      if (error instanceof RangeError) {
        throw new Error(`This link is too large for the lab: ${error.message}.`, { cause: error });
      }
      throw new Error("This link is incomplete. Its end may have been cut off when it was copied or sent.", { cause: error });
    }
    const plan = await read(link);
    const { branches } = this.screen;
    if (link.lesson && !branches.twinOf(plan)?.lesson) {
      await this.course.openLesson(planOf({ ...plan, seed: String(plan.scenario.seed ?? 1) }), link.introduction ? undefined : { step: link.lesson - 1, ms: link.ms });
      // What was done after that can be taken back, and leads back to the lesson.
      if (!branches.lesson?.isAbout(plan)) branches.change((it) => Object.assign(it, plan));
    } else {
      branches.open(plan);
      if (link.beside) branches.openBeside(await read(link.beside), Boolean(link.isRight));
    }
    branches.now.ms = link.ms;
    await this.screen.show(false);
    if (link.tab) this.screen.views.pin(link.tab);
    if (link.lecture) this.lecture.turn(true);
  }

  /** On a page with one run the address has only the moment: `#25.102s`, or the number of an event. */
  openMoment() {
    const [, number, unit] = /^#(\d+(?:\.\d+)?)(s?)$/.exec(location.hash) ?? [];
    if (number === undefined) return false;
    if (unit) this.screen.time.seek(Number(number) * 1000);
    else this.screen.time.seekLine(Math.floor(Number(number)));
    return true;
  }
}

/**
 * A plan as a link holds it. An embedded scenario is named; any other one is in it.
 * @param {Plan} plan
 */
function written(plan) {
  return { ...plan, scenario: plan.from ? undefined : plan.scenario };
}

/**
 * @param {Json} link
 * @returns {Promise<Plan>}
 */
async function read({ from, scenario, seed, acts, timeout, version = null, size, settings, wait }) {
  const plan = { from, scenario: scenario ?? (await ask({ ask: "open", name: from })).scenario, seed, acts, timeout, version, size, settings, wait };
  // A link of release 0.4 to a reopened draft has the draft's changes inside its exercise.
  return scenario?.exercise ? restoredPlan(await ask({ ask: "open", text: JSON.stringify(answerOf(plan)) })) : plan;
}
