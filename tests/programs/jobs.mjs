// Adds a job each second, and fails unless every job that the queue has acknowledged gets done.
import { setTimeout as sleep } from "node:timers/promises";
import { Queue, Worker } from "bullmq";
import { Cluster } from "ioredis";

const { RCSIM_NODES = "", JOBS = "40" } = process.env;
const ignore = () => {};
const connect = () =>
  new Cluster(RCSIM_NODES.split(","), { redisOptions: { maxRetriesPerRequest: null } }).on("error", ignore);

const connection = connect();
const queue = new Queue("{b}", { connection }).on("error", ignore);
const [acknowledged, done] = [new Set(), new Set()];
new Worker("{b}", async (job) => void done.add(job.id), { connection: connect() }).on("error", ignore);

/** @param {string} jobId */
async function add(jobId) {
  await queue.add("mail", {}, { jobId });
}

for (let number = 1; number <= Number(JOBS); number++) {
  const jobId = `job-${number}`;
  add(jobId).then(() => acknowledged.add(jobId), ignore);
  await sleep(1000);
}
const missing = () => [...acknowledged].filter((jobId) => !done.has(jobId)).length;
for (let seconds = 0; seconds < 120 && (missing() > 0 || acknowledged.size < Number(JOBS)); seconds++) {
  await sleep(1000);
}
console.log(`${acknowledged.size} jobs acknowledged, ${missing()} of them never done`);
process.exit(acknowledged.size > 0 && missing() === 0 ? 0 : 1);
