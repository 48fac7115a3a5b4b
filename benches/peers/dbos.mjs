// The shapes as DBOS workflows: `node dbos.mjs worker|client URL`.

import { DBOS, DBOSClient } from '@dbos-inc/dbos-sdk';
import { serve, slowStep, step } from './load.mjs';

const [role, systemDatabaseUrl] = process.argv.slice(2);

// A larger pool is no faster, even with 128 concurrent workflows.
const systemDatabasePoolSize = 20;

// Queues and the results of queued workflows are polled, by default every second. A short interval is best for a single
// workflow. With many, the polls would compete with the work.
const pollingInterval = (atOnce) => (atOnce === 1 ? 2 : 50);
let pollingIntervalMs;

// The shapes that need a queue. The queue has the name of its shape.
const QUEUES = {
  client: {},
  exclusive: { partitionConcurrency: 1 },
  limit: { globalConcurrency: 1000, rateLimit: { limitPerPeriod: 100_000, periodSec: 1 } },
};

const workflow = (name, body) => DBOS.registerWorkflow(body, { name });
const runStep = (body) => DBOS.runStep(body, { name: 'step' });
const approval = () => DBOS.recv('approval', 3600);

const threeSteps = workflow('threeSteps', async (number) => {
  for (let steps = 0; steps < 3; steps += 1) await runStep(step);
  return number;
});

const withSignal = workflow('withSignal', async () => {
  await runStep(step);
  const number = await approval();
  await runStep(step);
  await runStep(step);
  return number;
});

const oneStep = workflow('oneStep', async (number) => {
  await runStep(step);
  return number;
});

const withChild = workflow('withChild', async (number) => {
  await runStep(step);
  const result = await oneStep(number);
  await runStep(step);
  return result;
});

// Limits belong to queues, and only workflows can be queued. The limited step is therefore a child.
const withLimit = workflow('withLimit', async (number) => {
  await runStep(step);
  const child = await DBOS.startWorkflow(oneStep, { queueName: 'limit' })(number);
  const result = await child.getResult({ pollingIntervalMs });
  await runStep(step);
  return result;
});

const oneSlowStep = workflow('oneSlowStep', async (number) => {
  await runStep(slowStep);
  return number;
});

const realistic = workflow('realistic', async () => {
  await runStep(slowStep);
  const number = await oneSlowStep(await approval());
  await runStep(slowStep);
  return number;
});

const signalled = (target) => async (number, input) => {
  const handle = await DBOS.startWorkflow(target)(number, input);
  await DBOS.send(handle.workflowID, number, 'approval');
  return handle.getResult();
};

async function exclusive(number, input) {
  const options = { queueName: 'exclusive', enqueueOptions: { queuePartitionKey: String(number) } };
  const handle = await DBOS.startWorkflow(threeSteps, options)(number, input);
  return handle.getResult({ pollingIntervalMs });
}

// Restarts DBOS with only the queue that the shape needs, so that other shapes do not pay for its polling.
async function relaunch(shape, atOnce) {
  pollingIntervalMs = pollingInterval(atOnce);
  await DBOS.shutdown();
  DBOS.setConfig({
    name: 'benches',
    systemDatabaseUrl,
    systemDatabasePoolSize,
    logLevel: 'error',
    runAdminServer: false,
    listenQueues: [shape],
  });
  await DBOS.launch();
  if (shape in QUEUES) {
    const minPollingIntervalMs = Math.min(pollingIntervalMs, 10);
    await DBOS.registerQueue(shape, { ...QUEUES[shape], minPollingIntervalMs, onConflict: 'always_update' });
  }
}

if (role === 'client') {
  const dbos = await DBOSClient.create({ systemDatabaseUrl, systemDatabasePoolSize });
  const client = async (number, input) => {
    const handle = await dbos.enqueue({ queueName: 'client', workflowName: 'threeSteps' }, number, input);
    return handle.getResult({ pollingIntervalMs });
  };
  await serve({ client }, (_, atOnce) => (pollingIntervalMs = pollingInterval(atOnce)));
} else {
  const shapes = { plain: threeSteps, child: withChild, limit: withLimit, exclusive };
  await serve({ ...shapes, signal: signalled(withSignal), realistic: signalled(realistic) }, relaunch);
}
