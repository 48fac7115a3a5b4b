// The closed-loop load generator of the peers that run in Node.js.
//
// It speaks the protocol in `benches/src/harness/driver.rs`. The benchmark measures the CPU time, because that must
// include the database's or the server's.

import { createInterface } from 'node:readline';
import { setTimeout as sleep } from 'node:timers/promises';

// A step's output: 62 characters, which are 64 bytes as JSON.
const payload = () => 'x'.repeat(62);

export const step = async () => payload();

// A step of the realistic shape.
export const slowStep = () => sleep(20).then(payload);

let next = 0;

async function load(saga, atOnce, seconds) {
  const began = performance.now();
  const latencies = [];
  const task = async () => {
    do {
      const [number, started] = [next++, performance.now()];
      const result = await saga(number, payload());
      if (result !== number) throw new Error(`expected the result ${number}, found ${result}`);
      latencies.push((performance.now() - started) / 1000);
    } while (performance.now() - began < seconds * 1000);
  };
  await Promise.all(Array.from({ length: atOnce }, task));
  return { seconds: (performance.now() - began) / 1000, latencies };
}

// Answers requests until stdin closes. For each shape, `shapes` has a function that takes a number and an input, runs
// one saga, and returns the saga's result, which must be that number.
export async function serve(shapes, prepare = async () => {}) {
  const lines = createInterface({ input: process.stdin }).on('close', () => process.exit(0));
  console.log('"ready"');
  for await (const line of lines) {
    const message = JSON.parse(line);
    if (message.prepare) {
      await prepare(message.prepare, message.at_once);
      console.log('"ready"');
    } else {
      console.log(JSON.stringify(await load(shapes[message.shape], message.at_once, message.seconds)));
    }
  }
}
