// Writes one key for redis_failover_test.py. The arguments are a package and the hosts of the sentinels.
"use strict";

const library = require(process.argv[2]);
const sentinels = process.argv.slice(3).map((host) => ({ host, port: 6379 }));
const report = (error) => console.error(String(error));

async function write() {
  const client = library.createSentinel
    ? await library.createSentinel({ name: "kv", sentinelRootNodes: sentinels }).on("error", report).connect()
    : new library({ name: "kv", sentinels }).on("error", report);
  console.log(await client.set("k", "v"));
  process.exit(0);
}
write();
