/** The connection for orders. It speaks RESP2 by itself, so that a project may use any Redis client in any version. */

import { type Socket, connect } from "node:net";

/** The reply is an error. */
export class Refusal extends Error {}

interface Waiting {
  resolve: (reply: string) => void;
  reject: (error: Error) => void;
}

/** A reply as text or error, and the number of bytes it takes. */
interface Parsed {
  reply: string | Refusal;
  end: number;
}

/** One connection to the port for orders. Its replies come in the order of the requests. */
export class Connection {
  readonly #socket: Socket;
  readonly #waiting: Waiting[] = [];
  #received = Buffer.alloc(0);
  /** Bytes that the next reply needs at least, so that a long one is not parsed again with each part. */
  #needed = 1;
  #lost: Error | undefined;

  private constructor(socket: Socket) {
    this.#socket = socket.setNoDelay(true);
    socket.on("data", (bytes: Buffer) => {
      this.#read(bytes);
    });
    socket.on("error", (error) => {
      this.#lose(error);
    });
    socket.on("close", () => {
      this.#lose(new Error("the connection was closed"));
    });
    socket.unref();
  }

  static open(host: string, port: number): Promise<Connection> {
    return new Promise((resolve, reject) => {
      const socket = connect(port, host);
      socket.once("error", reject);
      socket.once("connect", () => {
        socket.off("error", reject);
        resolve(new Connection(socket));
      });
    });
  }

  /**
   * Sends a command and returns its reply as text; the elements of an array are lines.
   *
   * @throws Refusal if the reply is an error; any other error means that the server has ended.
   */
  ask(...words: string[]): Promise<string> {
    return new Promise((resolve, reject) => {
      if (this.#lost) {
        reject(this.#lost);
        return;
      }
      this.#waiting.push({ resolve, reject });
      // Node does not end while a test waits for a reply.
      this.#socket.ref();
      const parts = words.map((word) => `$${String(Buffer.byteLength(word))}\r\n${word}\r\n`);
      this.#socket.write(`*${String(words.length)}\r\n${parts.join("")}`);
    });
  }

  close(): void {
    this.#socket.destroy();
  }

  #read(bytes: Buffer): void {
    this.#received = Buffer.concat([this.#received, bytes]);
    while (this.#received.length >= this.#needed) {
      const parsed = parse(this.#received, 0);
      if (typeof parsed === "number") {
        this.#needed = Math.max(parsed, this.#received.length + 1);
        return;
      }
      this.#received = this.#received.subarray(parsed.end);
      this.#needed = 1;
      const waiting = this.#waiting.shift();
      if (this.#waiting.length === 0) {
        this.#socket.unref();
      }
      if (typeof parsed.reply === "string") {
        waiting?.resolve(parsed.reply);
      } else {
        waiting?.reject(parsed.reply);
      }
    }
  }

  #lose(error: Error): void {
    this.#lost ??= error;
    for (const { reject } of this.#waiting.splice(0)) {
      reject(this.#lost);
    }
  }
}

/** The reply that begins at `start`; or, if it is not complete, how many bytes are needed at least. */
function parse(bytes: Buffer, start: number): Parsed | number {
  const lineEnd = bytes.indexOf("\r\n", start);
  if (lineEnd < 0) {
    return bytes.length + 1;
  }
  const line = bytes.toString("utf8", start + 1, lineEnd);
  const end = lineEnd + 2;
  switch (String.fromCharCode(bytes[start] ?? 0)) {
    case "-":
      return { reply: new Refusal(line), end };
    case "$": {
      const length = Number(line);
      if (length < 0) {
        return { reply: "", end };
      }
      const needed = end + length + 2;
      return bytes.length < needed ? needed : { reply: bytes.toString("utf8", end, end + length), end: needed };
    }
    case "*":
      return parseArray(bytes, end, Number(line));
    default:
      return { reply: line, end };
  }
}

function parseArray(bytes: Buffer, start: number, length: number): Parsed | number {
  const lines: string[] = [];
  let end = start;
  for (let index = 0; index < length; index += 1) {
    const element = parse(bytes, end);
    if (typeof element === "number") {
      return element;
    }
    lines.push(typeof element.reply === "string" ? element.reply : element.reply.message);
    end = element.end;
  }
  return { reply: lines.join("\n"), end };
}
