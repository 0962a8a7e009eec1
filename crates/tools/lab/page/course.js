// The way into a run: the lessons, the exercises, the set pieces, and the reader's own files.

import { add, addButton, byId } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { Lesson } from "lab/lesson.js";
import { report } from "lab/notice.js";
import { isChanged, planOf, restoredPlan } from "lab/plan.js";
import { isFinished, keepAnswers } from "lab/progress.js";
import { inputOf } from "lab/runs.js";

/** @typedef {import("./types.js").Plan} Plan */
/** @typedef {import("./screen.js").Screen} Screen */

export class Course {
  /**
   * @param {Screen} screen
   * @param {() => void} turned is told when a lesson shows another step, or ends
   */
  constructor(screen, turned) {
    this.screen = screen;
    this.turned = turned;
    this.branches = screen.branches;
    /** The names of the lessons. @type {string[]} */
    this.lessons = [];
    /** The lessons and then the exercises, in the order of the course. @type {{ name: string, title: string }[]} */
    this.path = [];
    // The first click has changed the panel, so the second one would hit a button that the reader has not seen.
    byId("lesson-panel").addEventListener("click", (event) => event.detail > 1 && event.stopPropagation(), { capture: true });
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
    this.path = [...numbered, ...exercises.map(({ name }, index) => ({ name, title: `exercise ${index + 1}` }))];
    this.drawList(byId("course"), "Lesson", lessons);
    this.drawList(byId("exercises"), "Exercise", exercises);
    byId("lessons").hidden = !lessons.length;
    const file = /** @type {HTMLInputElement} */ (byId("file"));
    byId("open-file").addEventListener("click", () => file.click());
    file.addEventListener("change", async () => {
      const text = await file.files?.[0]?.text();
      file.value = "";
      if (text !== undefined) await this.open({ text });
    });
  }

  /**
   * A button for each lesson or exercise, with a mark if it is finished.
   * @param {HTMLElement} parent
   * @param {string} noun both lists count from 1, so a number alone would not name an entry
   * @param {{ name: string, title: string }[]} entries
   */
  drawList(parent, noun, entries) {
    entries.forEach(({ name, title }, index) => {
      const button = addButton(parent, `${noun} ${index + 1}: ${title} `, () => void this.open({ name }));
      const mark = add(button, "b", { class: "good", role: "img", "aria-label": "finished" }, "✓");
      byId("lessons-menu").addEventListener("beforetoggle", () => (mark.hidden = !isFinished(name)));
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

  /** Starts the lesson of a scenario afresh, or else shows its beginning. @param {Plan} plan */
  begin(plan) {
    if (plan.scenario.lesson && !isChanged(plan)) {
      keepAnswers(plan, []);
      return this.openLesson(plan);
    }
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
   * @param {{ step: number, ms: number }} [linked] the step to go to at once; without it, the lesson opens with its introduction
   */
  async openLesson(plan, linked) {
    document.body.classList.add("busy");
    try {
      const content = await ask({ ask: "lesson", ...inputOf(plan) });
      this.branches.open(plan);
      await this.screen.show(false);
      const branch = this.branches.now;
      branch.lesson = new Lesson(byId("lesson-panel"), plan, content, {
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
      if (linked) branch.lesson.show(branch.lesson.stepOfLink(linked.step, linked.ms), false);
      else branch.lesson.begin();
    } catch (error) {
      report(error);
    } finally {
      document.body.classList.remove("busy");
    }
  }

  /** What follows a lesson or an exercise of the course. @param {Plan} plan */
  sequelOf(plan) {
    const index = this.path.findIndex(({ name }) => name === plan.from);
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
    panel.classList.remove("away");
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
    this.turned();
  }
}
