// The shapes as Temporal workflows. They run in Temporal's sandbox, so they need a file of their own.

import {
  condition,
  defineSignal,
  executeChild,
  proxyActivities,
  proxyLocalActivities,
  setHandler,
} from '@temporalio/workflow';

// Local activities are Temporal's fastest steps. Their results are stored together when the workflow task ends, so a
// crash can repeat all steps since the last wait.
const { step } = proxyLocalActivities({ startToCloseTimeout: '10m' });

// The limits of a task queue apply only to ordinary activities.
const limited = proxyActivities({ startToCloseTimeout: '10m' });

const approvalSignal = defineSignal('approval');

// Signals that arrive before the handler is set are buffered.
async function approval() {
  let number;
  setHandler(approvalSignal, (received) => void (number = received));
  await condition(() => number !== undefined);
  return number;
}

export async function threeSteps(number) {
  for (let steps = 0; steps < 3; steps += 1) await step();
  return number;
}

export async function withSignal() {
  await step();
  const number = await approval();
  await step();
  await step();
  return number;
}

export async function oneStep(number) {
  await step();
  return number;
}

export async function withChild(number) {
  await step();
  const result = await executeChild(oneStep, { args: [number] });
  await step();
  return result;
}

export async function withLimit(number) {
  await step();
  await limited.step();
  await step();
  return number;
}
