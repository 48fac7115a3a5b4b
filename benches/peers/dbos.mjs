// The benchmark's saga as a DBOS workflow, in a closed loop with a fixed number of concurrent workflows.
//
// Prints `ready` after the warm-up, and finally the number of completed workflows and the elapsed seconds.
// The parent process measures the CPU time, because it must include the database's.

import { DBOS } from '@dbos-inc/dbos-sdk';

const [url, ...numbers] = process.argv.slice(2);
const [atOnce, warmUp, length] = numbers.map(Number);

// A larger pool is no faster, even with 128 concurrent workflows.
DBOS.setConfig({
  name: 'benches',
  systemDatabaseUrl: url,
  systemDatabasePoolSize: 20,
  logLevel: 'error',
  runAdminServer: false,
});

// A step's output: 62 characters, which are 64 bytes as JSON.
const payload = () => 'x'.repeat(62);

const threeSteps = DBOS.registerWorkflow(
  async (input) => {
    for (const name of ['reserve', 'record', 'publish']) await DBOS.runStep(async () => payload(), { name });
  },
  { name: 'threeSteps' },
);

async function loop(seconds) {
  const began = performance.now();
  const until = began + seconds * 1000;
  let done = 0;
  const worker = async () => {
    for (; performance.now() < until; done += 1) await threeSteps(payload());
  };
  await Promise.all(Array.from({ length: atOnce }, worker));
  return `${done} ${(performance.now() - began) / 1000}`;
}

await DBOS.launch();
await loop(warmUp);
console.log('ready');
console.log(await loop(length));
process.exit(0);
