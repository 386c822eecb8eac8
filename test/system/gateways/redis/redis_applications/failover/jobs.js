// A producer and a worker for redis_failover_test.py, on the package that the argument names.
"use strict";

const library = require(process.argv[2]);
const connection = { name: "kv", sentinels: [6381, 6382, 6383].map((port) => ({ host: "127.0.0.1", port })) };
const run = async (job) => console.log(`done ${job.data.number}`);
const report = (error) => console.error(error.message);

let queue;
if (library.Worker) {
  queue = new library.Queue("jobs", { connection });
  new library.Worker("jobs", run, { connection }).on("error", report);
} else {
  queue = library("jobs", { redis: connection });
  queue.process("job", run);
}
queue.on("error", report);

let next = 0;
const timer = setInterval(() => {
  const number = next++;
  queue.add("job", { number }).then(() => console.log(`added ${number}`), report);
}, 20);
process.stdin.on("end", () => clearInterval(timer)).resume();
