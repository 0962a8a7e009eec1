// What the engine answers (crates/tools/lab/src/run_json.rs, frames.rs, elections.rs). Times are virtual milliseconds; a place is
// the number of a node in `nodes`.

export interface Run {
  name: string;
  about: string | null;
  seed: string;
  verdict: string;
  /** The reason for the verdict. */
  reason: string;
  /** The same as in the verdict line of a report, where a pass has its reservations. */
  headline: string;
  /** An outage that has not ended by itself, if that is the first reason why the run is inconclusive. */
  lastingOutage: { isOfWrites: boolean; endsWithFault: boolean } | null;
  answer: Answer;
  fingerprint: string;
  end: number;
  /** The node timeout. */
  timeout: number;
  nodes: string[];
  /** By place; extra nodes have none. */
  zones: (string | null)[];
  /** From when on which hosts are on which side, and the pairs of sides whose path is cut. */
  partitions: { t: number; sides: string[][]; cuts: [number, number][] }[];
  /** The successes and errors of each client by interval, and the periods in which it was blocked. */
  clients: { name: string; interval: number; ok: number[]; errors: number[]; blocked: [number, number][] }[];
  lossGroups: LossGroup[];
  /** When a replay shows the first harm for which the run has not passed. */
  failure: { ms: number; name: string } | null;
  lines: Line[];
  faults: Fault[];
  /** The entries of the timeline that had no effect, by their number. */
  idle: number[];
  hits: MessageHit[];
  elections: Election[];
  programs: { t: number; typed: string; printed: string }[];
  /** Acknowledged writes that are lost at the end. */
  lost: number;
  findings: Finding[];
  /** Which acknowledged writes were lost, and why. */
  losses: string[];
  /** Which invariants were not judged, and why. */
  unjudged: string[];
  /** The violations in cases where Redis gives no guarantee, with their causes. */
  exemptions: string[];
  /** The server binaries that ran. */
  servers?: string[];
  frames: Frame[];
  news: Rumour[];
  goals: Goal[];
  /** From this time on the messages are missing, because there are too many. */
  messagesEnd: number | null;
  applications?: Applications;
  /** The finding of `rcsim test` that this run replays. */
  subject?: { title: string; lines: string[]; isBug: boolean };
}

/** The user's own programs (crates/tools/lab/src/applications.rs). Each is among the clients too. */
export interface Applications {
  names: string[];
  failure: string | null;
  requests: SentRequest[];
  /** The index of the request that went wrong. */
  worst: number | null;
  output: { t: number; who: string; text: string }[];
  /** What the page leaves out. */
  omissions: string[];
}

export interface SentRequest {
  who: string;
  connection: number;
  node: number | null;
  from: number;
  /** `null` if it still waits at the end. */
  to: number | null;
  asked: string;
  outcome: string;
  notes: string;
  mark: "wrong" | "troubled" | null;
  isAnswered: boolean;
  isError: boolean;
  isHandshake: boolean;
  mayBlock: boolean;
}

/** A piece of news (crates/tools/lab/src/news.rs). */
export interface Rumour {
  topic: "node" | "pfail" | "fail" | "owner";
  subject: number;
  /** When which node first had it, and its teller; `null` if it found out by itself. */
  hops: [number, number, number | null][];
}

/** A message that a timeline entry drops or delays (crates/tools/lab/src/message_hits.rs). */
export interface MessageHit {
  entry: number;
  t: number;
  from: number;
  to: number;
  isDropped: boolean;
}

export interface Goal {
  text: string;
  met: boolean;
  seen: string;
}

/** The result of an answer to an exercise (crates/tools/lab/src/exercise.rs). */
export interface Grade {
  solved: boolean;
  refused: string | null;
  seeds: { seed: string; goals: Goal[] }[];
}

/** The contents of a bus message (crates/tools/lab/src/message_log.rs). */
export interface OpenedMessage {
  fields: [string, string][];
  /** Nodes, each with the sender's opinion of it. */
  gossip: [string, string][];
  /** What the receiver does; `null` if it never reads the message. */
  changes: string[] | null;
  /** The start of a fault that hits it, and the number of like messages that pass first. */
  aim: { at: number; skip: number };
}

/** What the run cost (crates/sim/report/src/answer/json.rs). A figure that was not measured is `null`. */
export interface Answer {
  down_ms: number | null;
  still_down: boolean;
  outages: Outage[];
  write_outages: Outage[];
  requests: { served: number; not_served: number } | null;
  lost_writes: number | null;
  /** The keys of the data set that were lost. */
  data_losses: { at_ms: number; keys: number }[];
  faults: { id: string; kind: string; from_ms: number }[];
  over_time: { interval_ms: number; served: number[]; not_served: number[]; median_ms: (number | null)[]; slowest_ms: (number | null)[] } | null;
  /** The lines that end the report of `rcsim run`. */
  rows: { label: string; lines: string[]; fine: boolean }[];
}

/** When, which node, and what is new of it; of an object, the keys that changed, with `null` for those that are gone. */
export type Frame = [number, number, Record<string, Json>];

/** Lost writes with the same fate (crates/tools/lab/src/lost_writes.rs). */
export interface LossGroup {
  /** The node that acknowledged them. */
  by: number | null;
  /** The node that serves their slots without them. */
  owner: number;
  count: number;
  /** How many of them a replica had confirmed in the reply to WAIT. */
  confirmed: number;
  /** Whether they never reached the owner. */
  isUnreplicated: boolean;
  gone: number | null;
  /** When the owner first served their slots without one of them. */
  noticed: number;
  /** By number of the client: times, each with the writes that were acknowledged up to then. */
  clients: [number, [number, number][]][];
  causes: [number, string][];
  example: string;
  remedies: string[];
}

/** The traffic of one second (crates/tools/lab/src/traffic.rs). */
export interface Period {
  packets: Packet[];
  requests: ClientRequest[];
  slots: [number, { open: number[]; slot: number | null; holders: Holder[] }][];
}

export interface ClientRequest {
  who: string;
  sender: "client" | "terminal" | "node";
  words: string[];
  from: number;
  /** `null` while it waits. */
  to: number | null;
  hops: { node: number; reply: string | null; isError: boolean }[];
  /** Larger for redirections and errors. */
  interest: number;
}

/** The part of one node in a slot: whether it owns it, migrates it `to` or imports it `from` another, and its keys. */
export interface Holder {
  node: number;
  owns: boolean;
  to: number | null;
  from: number | null;
  count: number;
  keys: string[];
}

export interface KeySearch {
  ms: number;
  slot: number;
  holders: Holder[];
  request: ClientRequest | null;
}

export interface ClusterSize {
  masters: number;
  replicas: number;
  zones: number;
}

/** A broken promise. */
export interface Finding {
  t: number;
  id: string;
  text: string;
  /** Its entry in docs/catalogue/known-weaknesses.md. */
  known: string | null;
  /** The event by which that weakness explains it. */
  cause: string | null;
  /** The report of a server binary that crashed. */
  crash?: string[];
  /** Its number in a question. */
  number: number;
}

export type Mark = "fault" | "up" | "down" | "broken" | "rest";

export interface Line {
  t: number;
  until: number;
  who: string[];
  mark: Mark;
  what: string;
  why: string;
  ask: Question | null;
  /** Side by side: the run that has this line; `null` if both have it. */
  side?: 0 | 1 | null;
}

/** What can be asked (crates/tools/lab/src/request.rs). */
export interface Question {
  finding?: number;
  /** How acknowledged writes were lost. */
  losses?: true;
  event?: string;
  node?: string | null;
  /** What `node` thinks of this one. */
  belief?: string;
  /** Why this one is a master, or is none. */
  role?: string;
  /** Why this replica asked for votes, or did not. */
  candidate?: string;
  /** Why this one did not serve a client. */
  service?: string;
  /** Which replica has replaced this master, or why none has. */
  successor?: string;
  until?: number;
}

export interface Fault {
  from: number;
  to: number;
  kind: string;
  targets: string[];
}

export interface Candidate {
  place: number;
  scheduled: number;
  due: number;
  rank: number;
  offset: number;
  asked: number | null;
  granted: [number, number][];
  /** When which master refused, and why. */
  denied: [number, number, string][];
  /** When it had the vote of which master. */
  counted: [number, number][];
}

export interface Election {
  master: string | null;
  from: number;
  to: number;
  winner: number | null;
  candidates: Candidate[];
  /** When which node heard that the winner has the slots. */
  claims: [number, number][];
  why: string;
}

export interface NodeState {
  process: "runs" | "paused" | "down" | "off";
  ok: boolean;
  port: number;
  /** The bytes that a replica is behind its master; -1 if its data are from another replication stream. */
  lag: number;
  /** The percentage of its master's stream that it has. */
  has: number;
  epoch: number;
  newest: number;
  voted: number;
  master: boolean;
  of: number | null;
  slots: number;
  /** The owners of the slots as it sees them: the place of the owner by the first slot of each range; -1 without one. Absent until it knows an owner. */
  owners?: Record<string, number>;
  majority: number;
  /** One letter for each place: o ok, P PFAIL, F FAIL, m meeting, - unknown, . itself. */
  thinks: string;
  /** By place: the masters that told this node that the node there does not answer. */
  told: Record<string, number[]>;
  /** By place: since when a PING to the node there waits for an answer. */
  waits: Record<string, number>;
  stands: { due: number; rank: number; asked: boolean; votes: number; epoch: number } | null;
}

/** A bus message. It is never `due` at its receiver if it is dropped or its path is cut, and has no `number` in a recording. */
export type Packet = [sent: number, read: number | null, from: number, to: number, kind: string, due: number | null, number?: number];

/** A step of a lesson (crates/tools/lab/src/lesson.rs). */
export interface LessonStep {
  /** Where it stops the run; `null` if this run does not come there. */
  t: number | null;
  /** Paragraphs; the first one is the point of the step. */
  says: string[];
  /** The event at which it stops, and its node. */
  event?: { place: number; what: string } | null;
  /** The events since the last stop, and what programs printed. */
  happened?: string[];
  programs?: string[];
  shows?: { side: string; lines: string[]; legend: string } | null;
  /** The message whose gossip it waits for, with a label for each row. */
  message?: { title: string; rows: [string, string][] } | null;
  question?: { asks: string; answers: { says: string; right: boolean; reply: string }[] } | null;
  tries?: string[];
}

export interface Step {
  t: number;
  who: string[];
  mark: Mark;
  what: string;
  why: string;
  because?: number[];
}

export interface Why {
  title: string;
  happened: boolean;
  /** The answer in a sentence or two, where there is one. */
  short?: string;
  remarks: string[];
  steps: Step[];
  refused: Step[];
}

// eslint-disable-next-line @typescript-eslint/no-explicit-any
export type Json = any;

/** What the page begins with. */
export interface Start {
  from: string;
  scenario: Record<string, Json>;
  seed: string;
  pieces: { name: string; title: string; about: string }[];
  lessons: { name: string; title: string }[];
  exercises: { name: string; title: string }[];
  /** Each explanation with the words that it is for. */
  glossary: [string[], string][];
  /** By setting that is a time: the unit of a bare number. */
  units: Record<string, string>;
  /** The versions that a node can be: their names in scenarios, and what they stand for. */
  servers: [string, string][];
  /** The address at which shared links point. */
  shareUrl?: string | null;
  /** The page holds one run: the commands that repeat it, and that open it in the lab. */
  recorded?: { again: string; live: string | null; binaries: string[]; programs: string[] };
}

/** An entry of a timeline. */
export type Entry = Record<string, Json>;

/** What decides a run, and can be undone. */
export interface Plan {
  /** The name of the embedded scenario that it began with; empty for any other. */
  from: string;
  scenario: Record<string, Json>;
  seed: string;
  /** The entries that the reader added. */
  acts: Entry[];
  /** The node timeout that the reader chose, in ms. */
  timeout: number | null;
  /** The version of the servers that the reader chose. */
  version: string | null;
  size?: ClusterSize;
  /** Settings of all nodes that the reader chose; `null` for the server's default. */
  settings?: Record<string, string | null>;
  /** Whether all clients follow their writes with WAIT. */
  wait?: boolean;
}

/** A period in which some slot was not served. */
export interface Outage {
  from_ms: number;
  until_ms: number | null;
  shards: (DownCause & { until_ms: number | null; later_causes: DownCause[] })[];
}

/** Why slots were not served from some time on. */
export interface DownCause {
  master: string | null;
  cause: string;
  from_ms: number;
}
