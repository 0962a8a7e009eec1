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
    /** The fragment that this page has written itself. */
    this.own = "";
    this.timer = 0;
  }

  /** The fragment of a link. */
  async fragment() {
    const { now, beside, shown } = this.screen.branches;
    const ms = Math.round(now.ms * 1000) / 1000;
    if (isRecorded()) return `#${Math.round(now.ms * 1000) / 1e6}s`;
    const view = {
      lesson: now.lesson && !beside ? now.lesson.step + 1 : undefined,
      introduction: now.lesson?.isAtIntroduction || undefined,
      beside: beside ? written(beside.plan) : undefined,
      isRight: beside && shown[1] === now ? true : undefined,
      lecture: this.lecture.isOn || undefined,
    };
    return `#${await packed({ v: 1, ...written(now.plan), ms, ...view })}`;
  }

  /** Puts the moment into the address, soon. */
  remember() {
    clearTimeout(this.timer);
    this.timer = window.setTimeout(async () => {
      if (!this.screen.stage || this.screen.time.isPlaying || document.body.dataset.embed) return;
      this.own = await this.fragment();
      try {
        history.replaceState(null, "", this.own);
      } catch {
        // A page inside another one may have no address of its own. It works without.
      }
    }, 400);
  }

  /** Shows what the address says; false if it says nothing new. */
  async open() {
    if (isRecorded()) return this.openMoment();
    if (location.hash.length < 3 || location.hash === this.own || location.hash === "#ring") return false;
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
    if (link.lesson) {
      await this.course.openLesson(planOf({ ...plan, seed: String(plan.scenario.seed ?? 1) }), link.introduction ? undefined : link.lesson - 1);
      // What was done after that can be taken back, and leads back to the lesson.
      if (!branches.lesson?.isAbout(plan)) branches.change((it) => Object.assign(it, plan));
    } else {
      branches.open(plan);
      if (link.beside) branches.openBeside(await read(link.beside), Boolean(link.isRight));
    }
    branches.now.ms = link.ms;
    await this.screen.show(false);
    if (link.lecture) this.lecture.turn(true);
    return true;
  }

  /** On a page with one run the address has only the moment: `#25.102s`, or the number of an event. */
  openMoment() {
    const [, number, unit] = /^#(\d+(?:\.\d+)?)(s?)$/.exec(location.hash) ?? [];
    if (number === undefined || location.hash === this.own) return false;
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
