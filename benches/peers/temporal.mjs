// A Temporal worker or client: `node temporal.mjs worker|client HOST:PORT`.

import { Client, Connection, isGrpcDeadlineError } from '@temporalio/client';
import { randomUUID } from 'node:crypto';
import { fileURLToPath } from 'node:url';
import { serve, step } from './load.mjs';

const [role, address] = process.argv.slice(2);
const taskQueue = 'benches';

// An overloaded server lets a long poll time out. That says nothing about the workflow, so ask again.
async function result(handle) {
  for (;;) {
    try {
      return await handle.result();
    } catch (error) {
      if (!isGrpcDeadlineError(error)) throw error;
    }
  }
}

// Returns a function that runs one workflow, and signals it if `signal` is set.
const shape = (client, type, { signal = false, eager = true } = {}) => async (number, input) => {
  const handle = await client.workflow.start(type, {
    taskQueue,
    workflowId: randomUUID(),
    args: [number, input],
    requestEagerStart: eager,
  });
  if (signal) await handle.signal('approval', number);
  return result(handle);
};

if (role === 'client') {
  const client = new Client({ connection: await Connection.connect({ address }) });
  // An eager start needs a worker in the same process.
  await serve({ client: shape(client, 'threeSteps', { eager: false }) });
} else {
  const { DefaultLogger, NativeConnection, Runtime, Worker } = await import('@temporalio/worker');
  // Send all logs to stderr, because stdout carries the results.
  const logging = { filter: { core: 'ERROR', other: 'ERROR' }, forward: {} };
  Runtime.install({ logger: new DefaultLogger('ERROR'), telemetryOptions: { logging } });
  const connection = await NativeConnection.connect({ address });
  const worker = await Worker.create({
    connection,
    taskQueue,
    workflowsPath: fileURLToPath(new URL('temporal-workflows.mjs', import.meta.url)),
    activities: { step },
    // Room for all workflows and their children, so that none waits for a slot, or is evicted and replayed.
    maxCachedWorkflows: 1000,
    maxConcurrentWorkflowTaskExecutions: 200,
    maxConcurrentLocalActivityExecutions: 200,
    maxConcurrentWorkflowTaskPolls: 16,
    // The limit of the shape `limit`.
    maxConcurrentActivityTaskExecutions: 1000,
    maxTaskQueueActivitiesPerSecond: 100_000,
  });
  // A client that shares the worker's connection can start workflows eagerly.
  const client = new Client({ connection });
  const shapes = {
    plain: shape(client, 'threeSteps'),
    signal: shape(client, 'withSignal', { signal: true }),
    child: shape(client, 'withChild'),
    limit: shape(client, 'withLimit'),
  };
  await worker.runUntil(() => serve(shapes));
}
