// Increments a key at random times, and fails when its node is gone. Its last line depends on each of those times.
import { randomUUID } from "node:crypto";
import { once } from "node:events";
import { connect } from "node:net";
import { setTimeout as sleep } from "node:timers/promises";

const socket = connect(6379, "n1");
let count = 0;
socket.on("error", () => {});
socket.on("close", () => {
  console.log(`lost n1 after ${count} replies, at ${Date.now()}, in session ${randomUUID()}`);
  process.exit(1);
});
for (; ; count++) {
  socket.write("INCR b\r\n");
  await once(socket, "data").catch(() => {});
  await sleep(Math.random() * 20);
}
