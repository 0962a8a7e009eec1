// Stands in for esbuild's service inside the simulation. It reads the requests of esbuild's JavaScript library, and has rcsim
// run the real esbuild for one at a time. `linux/esbuild.rs` describes the jobs and their results.
"use strict";

const fs = require("node:fs");

const JOB_FILE = `/dev/rcsim/esbuild-job-${process.pid}`;
const [, , serviceOption] = process.argv;
const device = fs.openSync("/dev/rcsim/esbuild", "w");

/** The first byte of each value in a packet. */
const Tag = { NULL: 0, BOOLEAN: 1, NUMBER: 2, STRING: 3, BYTES: 4, LIST: 5, OBJECT: 6 };
/** The requests that need no earlier one. */
const STATELESS = ["transform", "build", "error", "format-msgs", "analyze-metafile"];
/** esbuild takes this as a plugin's answer to any question. */
const REFUSAL = encode({ error: "not answered yet", errors: [], warnings: [] });

/** @type {Map<number, Buffer>} The library's answers, by the number of their question. */
const arrived = new Map();
let questionCount = 0;

/** @param {number} number */
function word(number) {
  const bytes = Buffer.alloc(4);
  bytes.writeUInt32LE(number >>> 0);
  return bytes;
}

/** @param {Buffer | string} content */
function withLength(content) {
  return Buffer.concat([word(Buffer.byteLength(content)), Buffer.from(content)]);
}

/**
 * @param {any} value
 * @returns {Buffer}
 */
function encode(value) {
  const tagged = (/** @type {number} */ tag, /** @type {Buffer[]} */ parts) => Buffer.concat([Buffer.of(tag), ...parts]);
  if (value === null) {
    return tagged(Tag.NULL, []);
  } else if (typeof value === "boolean") {
    return tagged(Tag.BOOLEAN, [Buffer.of(Number(value))]);
  } else if (typeof value === "number") {
    return tagged(Tag.NUMBER, [word(value)]);
  } else if (typeof value === "string" || Buffer.isBuffer(value)) {
    return tagged(typeof value === "string" ? Tag.STRING : Tag.BYTES, [withLength(value)]);
  } else if (Array.isArray(value)) {
    return tagged(Tag.LIST, [word(value.length), ...value.map(encode)]);
  }
  const fields = Object.entries(value).map(([name, field]) => Buffer.concat([withLength(name), encode(field)]));
  return tagged(Tag.OBJECT, [word(fields.length), ...fields]);
}

/** Takes values from the front of some bytes. */
class Reader {
  /** @param {Buffer} bytes */
  constructor(bytes) {
    this.rest = bytes;
  }

  /** @param {number} length */
  take(length) {
    const taken = this.rest.subarray(0, length);
    this.rest = this.rest.subarray(length);
    return taken;
  }

  word() {
    return this.take(4).readUInt32LE();
  }

  part() {
    return this.take(this.word());
  }

  /** @returns {any} */
  value() {
    const several = (/** @type {() => any} */ read) => Array.from({ length: this.word() }, read);
    switch (this.take(1)[0]) {
      case Tag.NULL:
        return null;
      case Tag.BOOLEAN:
        return this.take(1)[0] !== 0;
      case Tag.NUMBER:
        return this.word();
      case Tag.STRING:
        return this.part().toString();
      case Tag.BYTES:
        return this.part();
      case Tag.LIST:
        return several(() => this.value());
      default:
        return Object.fromEntries(several(() => [this.part().toString(), this.value()]));
    }
  }
}

/**
 * The service ends with its input.
 *
 * @param {number} length
 */
function receive(length) {
  const bytes = Buffer.alloc(length);
  for (let filled = 0; filled < length; ) {
    filled += fs.readSync(0, bytes, filled, length - filled, null) || process.exit(0);
  }
  return bytes;
}

/** @param {Buffer | string} packet */
function send(packet) {
  fs.writeFileSync(1, withLength(packet));
}

/** Answers a request, or keeps an answer. The lowest bit of a packet's number tells them apart. */
function handleNextPacket() {
  const packet = new Reader(receive(receive(4).readUInt32LE()));
  const number = packet.word();
  if (number % 2 === 1) {
    arrived.set(number - 1, packet.rest);
  } else {
    send(Buffer.concat([word(number + 1), respondTo(packet.value())]));
  }
}

/**
 * A plugin may send requests of its own before it answers.
 *
 * @param {Buffer} question
 */
function ask(question) {
  const number = 2 * questionCount++;
  send(Buffer.concat([word(number), question]));
  for (;;) {
    const answer = arrived.get(number);
    if (answer) {
      arrived.delete(number);
      return answer;
    }
    handleNextPacket();
  }
}

/**
 * @param {any} request
 * @returns {Buffer}
 */
function respondTo(request) {
  if (request.write || request.context || !STATELESS.includes(request.command)) {
    const error =
      "inside rcsim, esbuild cannot write files, keep a context or resolve a path for a plugin; " +
      "build before you start rcsim, or use `rcsim test --real-time`";
    return encode({ error });
  }
  // The library passes a large input in a temporary file, which exists only inside the simulation.
  if (request.inputFS) {
    const path = request.input.toString();
    Object.assign(request, { inputFS: false, input: fs.readFileSync(path) });
    fs.unlinkSync(path);
  }
  const job = [serviceOption, process.cwd(), encode(request), REFUSAL];
  for (;;) {
    const [kind, ...parts] = resultOf(job);
    if (kind.toString() !== "questions") {
      return kind.toString() === "response" ? parts[0] : encode({ error: parts[0].toString() });
    }
    // A plugin hears of the start of a build before anything else.
    const rank = (/** @type {Buffer} */ question) => Number(new Reader(question).value().command !== "on-start");
    for (const question of parts.sort((one, other) => rank(one) - rank(other))) {
      job.push(question, ask(question));
    }
  }
}

/** @param {(Buffer | string)[]} job */
function resultOf(job) {
  fs.writeFileSync(JOB_FILE, Buffer.concat(job.map(withLength)));
  fs.writeSync(device, JOB_FILE);
  const result = new Reader(fs.readFileSync(JOB_FILE));
  const parts = [];
  while (result.rest.length > 0) {
    parts.push(result.part());
  }
  return parts;
}

send(serviceOption.replace("--service=", ""));
for (;;) {
  handleNextPacket();
}
