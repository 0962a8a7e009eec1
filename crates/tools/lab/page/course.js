// The way into a run: the lessons, the exercises, the set pieces, and the reader's own files.

import { add, addButton, byId } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { Lesson } from "lab/lesson.js";
import { report } from "lab/notice.js";
import { isChanged, planOf, restoredPlan } from "lab/plan.js";
import { inputOf } from "lab/runs.js";

/** @typedef {import("./types.js").Plan} Plan */
/** @typedef {import("./screen.js").Screen} Screen */

export class Course {
  /** @param {Screen} screen */
  constructor(screen) {
    this.screen = screen;
    this.branches = screen.branches;
    /** The names of the lessons. @type {string[]} */
    this.lessons = [];
    /** The lessons and then the first exercise, in the order of the course. @type {{ name: string, title: string }[]} */
    this.path = [];
  }

  /**
   * Fills the menus.
   * @param {import("./types.js").Start} offered
   */
  offer({ pieces, lessons, exercises }) {
    for (const piece of pieces) {
      const button = addButton(byId("pieces-menu"), "", () => void this.openPiece(piece.name));
      add(button, "b", {}, piece.title);
      add(button, "small", {}, piece.about);
    }
    this.lessons = lessons.map((lesson) => lesson.name);
    const numbered = lessons.map(({ name, title }, index) => ({ name, title: `${index + 1}. ${title}` }));
    this.path = [...numbered, ...exercises.slice(0, 1).map(({ name }) => ({ name, title: "the first exercise" }))];
    lessons.forEach((lesson, index) => {
      addButton(byId("course"), `${index + 1}  ${lesson.title}`, () => void this.open({ name: lesson.name }));
    });
    byId("lessons").hidden = !lessons.length;
    exercises.forEach(({ name, title }, index) => addButton(byId("exercises"), `${index + 1}  ${title}`, () => void this.open({ name })));
    const file = /** @type {HTMLInputElement} */ (byId("file"));
    byId("open-file").addEventListener("click", () => file.click());
    file.addEventListener("change", async () => {
      const text = await file.files?.[0]?.text();
      file.value = "";
      if (text !== undefined) await this.open({ text });
    });
  }

  /** @param {{ name: string } | { text: string }} source an embedded scenario, or the text of a file */
  async open(source) {
    byId("lessons-menu").hidePopover();
    try {
      await this.begin(restoredPlan(await ask({ ask: "open", ...source })));
    } catch (error) {
      report(error);
    }
  }

  /** Starts the lesson of a scenario, or else shows its beginning. @param {Plan} plan */
  begin(plan) {
    if (plan.scenario.lesson && !isChanged(plan)) return this.openLesson(plan);
    this.branches.open(plan);
    return this.screen.show(false);
  }

  /** @param {string} name of an embedded scenario */
  async openPiece(name) {
    byId("pieces-menu").hidePopover();
    try {
      this.branches.open(planOf(await ask({ ask: "open", name })));
      await this.screen.showFromFirstEvent();
    } catch (error) {
      report(error);
    }
  }

  /**
   * @param {Plan} plan of a scenario with a lesson
   * @param {number} [step] the one to go to at once; without it, the lesson opens with its introduction
   */
  async openLesson(plan, step) {
    document.body.classList.add("busy");
    try {
      const { steps } = await ask({ ask: "lesson", ...inputOf(plan) });
      this.branches.open(plan);
      await this.screen.show(false);
      const branch = this.branches.now;
      branch.lesson = new Lesson(byId("lesson-panel"), plan, steps, {
        goTo: (ms, plays) => (plays ? this.screen.time.approach(ms) : this.screen.time.seek(ms)),
        open: (number) => void this.open({ name: this.lessons[number - 1] }),
        sequel: this.sequelOf(plan),
        end: () => {
          delete branch.lesson;
          this.draw();
          this.screen.draw();
        },
        drawn: () => this.arrange(),
      });
      this.draw();
      if (step === undefined) branch.lesson.begin();
      else branch.lesson.show(step, false);
    } catch (error) {
      report(error);
    } finally {
      document.body.classList.remove("busy");
    }
  }

  /** What follows a lesson of the course. @param {Plan} plan */
  sequelOf(plan) {
    const index = this.lessons.indexOf(plan.from);
    const next = index < 0 ? undefined : this.path[index + 1];
    return next && { title: next.title, open: () => void this.open({ name: next.name }) };
  }

  /** Shows the lesson of the current branch. */
  draw() {
    const { lesson } = this.branches.now;
    const panel = byId("lesson-panel");
    panel.hidden = !lesson;
    if (lesson && this.branches.lesson) return lesson.draw();
    this.arrange();
    panel.replaceChildren();
    add(panel, "p", {}, "You changed the run, so the lesson is paused. Undo your changes to return to the lesson.");
  }

  /** Gives the page the layout of a lesson, or that of the lab. */
  arrange() {
    const { lesson } = this.branches;
    const isPlain = Boolean(lesson && !lesson.hasControls);
    const wasPlain = document.body.classList.contains("plain");
    document.body.classList.toggle("learns", Boolean(lesson));
    document.body.classList.toggle("plain", isPlain);
    byId("beliefs-panel").hidden = isPlain && !lesson?.view;
    // The lanes have had no width while they were hidden.
    if (wasPlain && !isPlain) this.screen.resize();
  }
}
