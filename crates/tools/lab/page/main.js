// Starts the page: creates its parts, connects them, and opens the first run.

import { Address } from "lab/address.js";
import { ApplicationPanel } from "lab/application-panel.js";
import { Branches } from "lab/branches.js";
import { Changes } from "lab/changes.js";
import { listen } from "lab/controls.js";
import { Course } from "lab/course.js";
import { drawDiagnosis, offerDoctor } from "lab/doctor.js";
import { byId } from "lab/dom.js";
import { ask } from "lab/engine.js";
import { ExercisePanel } from "lab/exercise-panel.js";
import { useGlossary } from "lab/glossary.js";
import { gravestHarm } from "lab/harms.js";
import { KeptBranches } from "lab/kept-branches.js";
import { listenForKeySearch } from "lab/key-search.js";
import { secondPress } from "lab/keys.js";
import { Lecture } from "lab/lecture.js";
import { openMessage } from "lab/message-card.js";
import { drawLegend } from "lab/messages.js";
import { openNodeMenu } from "lab/node-menu.js";
import { notify, report } from "lab/notice.js";
import { offerOperations } from "lab/operate-menu.js";
import { allows, planOf, restoredPlan } from "lab/plan.js";
import { Questions } from "lab/questions.js";
import { isRecorded, showCommands } from "lab/recorded-page.js";
import { Screen } from "lab/screen.js";
import { drawCommand, offerToShare } from "lab/share.js";

/** @typedef {import("./types.js").Plan} Plan */
/** @typedef {import("./types.js").Start} Start */

/** @type {ApplicationPanel | undefined} */
let applicationPanel;
const branches = new Branches();
const keptBranches = new KeptBranches(branches);
const screen = new Screen(
  branches,
  {
    node: (stage, place, element) => {
      enter(stage);
      const { servers } = changes;
      openNodeMenu(stage, place, element, { act: (entry) => void changes.act(entry), ask: (question) => void questions.ask(stage, question), servers });
    },
    act: (stage, entry) => {
      if (!allows(stage.plan, entry.partition && "partition")) return notify("This exercise does not allow that.");
      enter(stage);
      void changes.act(entry);
    },
    message: (stage, packet) => {
      enter(stage);
      openMessage(stage, packet, (entry) => void changes.hit(entry)).catch(report);
    },
    losses: (stage, groups) => {
      enter(stage);
      void questions.ask(stage, { losses: true }, groups);
    },
    belief: (stage, viewer, subject) => void questions.askBelief(stage, viewer, subject),
    role: (stage, place) => void questions.ask(stage, { role: stage.run.nodes[place] }),
  },
  {
    shown: () => {
      secondPress.forget();
      questions.close();
      changes.draw();
      course.draw();
      byId("message-card").hidePopover();
      if (!isRecorded()) exercisePanel.draw();
      drawDiagnosis(screen);
      drawCommand(branches.now.plan);
      address.rememberNow();
      keptBranches.save();
    },
    moved: () => {
      lecture.draw();
      applicationPanel?.draw();
      address.remember();
    },
    chosen: () => address.rememberNow(),
    ask: (question) => void questions.ask(screen.stage, question),
    stop: () => Math.min(branches.lesson?.stop ?? Infinity, lecture.stop),
  },
);
const changes = new Changes(screen);
const questions = new Questions(screen, (stage, change) => {
  enter(stage);
  void changes.tryOut(change);
});
const course = new Course(screen, () => address.rememberNow());
const exercisePanel = new ExercisePanel(changes, course);
const lecture = new Lecture(screen);
const address = new Address(screen, course, lecture);

/**
 * Stops time for a choice on a stage. Side by side, the branch of that stage becomes the current one.
 * @param {import("./stage.js").Stage} stage
 */
function enter(stage) {
  screen.time.halt();
  branches.choose(branches.all.findIndex((branch) => branch.plan === stage.plan));
  changes.draw();
}

async function start() {
  const { embed } = Object.fromEntries(new URLSearchParams(location.search));
  if (embed) document.body.dataset.embed = embed;
  listen({ screen, changes, questions, lecture });
  addEventListener("hashchange", () => void address.open().catch(report));
  drawLegend(byId("legend"));
  /** @type {Start} */
  const begun = await ask({ ask: "start" });
  offerToShare(branches, address, begun.shareUrl);
  useGlossary(begun.glossary);
  if (begun.recorded) return openRecorded(planOf(begun), begun.recorded);
  course.offer(begun);
  exercisePanel.units = begun.units;
  offerDoctor(screen);
  offerOperations(changes);
  listenForKeySearch(screen);
  changes.offer(begun.servers);
  await openFirst(begun);
  if (embed) return;
  keptBranches.restore();
  if (screen.stage) changes.drawTabs();
}

/**
 * Opens the run in the address, or else the scenario with which the lab was started.
 * @param {Start} begun
 */
async function openFirst(begun) {
  const isLinked = await address.open().catch((error) => {
    report(error);
    return false;
  });
  if (isLinked) return;
  // Here `version` is that of rcsim, not of the servers.
  const first = restoredPlan({ ...begun, version: null });
  if (begun.scenario.exercise || begun.scenario.lesson) return course.begin(first);
  branches.open(first);
  branches.now.ms = 2000;
  await screen.show(true);
}

/**
 * Opens the one run of a page that has no engine.
 * @param {Plan} plan
 * @param {NonNullable<Start["recorded"]>} commands
 */
async function openRecorded(plan, commands) {
  showCommands(commands);
  branches.open(plan);
  await screen.show(false);
  const { applications } = screen.stage.run;
  applicationPanel = applications && new ApplicationPanel(screen.stage, applications, (ms) => screen.time.seek(ms));
  if ((await address.open()) || applicationPanel?.openWorst()) return;
  const harm = gravestHarm(screen.stage.run);
  if (harm) screen.time.seek(harm.ms);
  else screen.time.step(1);
}

start().catch(report);
