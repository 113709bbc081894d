/**
 * Clients of a process that is killed, over and over: what they did and saw is one history. Used by
 * tests that let a checker find an order that explains it.
 */
import { type ChildProcess, spawn } from 'node:child_process';
import { once } from 'node:events';
import { fileURLToPath } from 'node:url';
import * as assert from 'uvu/assert';
import { open, type ThemisOptions } from '../../src/index.ts';
import type { RandomStream } from '../../src/runtime/io/index.ts';
import {
  ClientRecorder,
  checkLinearizability,
  type KeyValueInput,
  type KeyValueOutput,
} from '../../src/tools/checker/index.ts';
import type {
  ClientHistory,
  RecordedOperation,
} from '../../src/tools/checker/linearizability/client-history.ts';
import type { ClientJob } from '../fixtures/client-child.ts';
import { historyFromLines, keyValueCodec } from '../tools/checker/linearizability/history-file.ts';

export type KeyValueHistory = ClientHistory<KeyValueInput, KeyValueOutput>;
export type KeyValueOperation = RecordedOperation<KeyValueInput, KeyValueOutput>;

export const clientKeys = ['a', 'b', 'c', 'd'];
const program = fileURLToPath(new URL('../fixtures/client-child.ts', import.meta.url));
/** A child that says nothing of interest for this long hangs. */
const waitMsMax = 60_000;

export interface KillPlan {
  /** Events of the child before it is killed; none: it is killed while it opens. */
  readonly events: number;
  readonly delayMs: number;
  /** At half of its events it sleeps for so long, and does not know it. Default: never. */
  readonly pauseMs?: number;
}

export function planKill(random: RandomStream, round: number): KillPlan {
  if (round % 3 === 2) return { events: 0, delayMs: 100 + random.below(300) };
  return { events: 200 + random.below(1800), delayMs: random.below(10) };
}

export async function runClients(job: ClientJob, plan: KillPlan): Promise<KeyValueHistory> {
  const child = spawn(process.execPath, [program, JSON.stringify(job)], {
    stdio: ['ignore', 'pipe', 'pipe'],
  });
  const closed = once(child, 'close');
  const patience = setTimeout(() => child.kill('SIGKILL'), waitMsMax);
  let [text, errors, left] = ['', '', plan.events];
  let isPauseDue = plan.pauseMs !== undefined;
  if (left === 0) killLater(child, plan.delayMs);
  child.stdout.setEncoding('utf8').on('data', (chunk: string) => {
    patience.refresh();
    text += chunk;
    const before = left;
    left -= chunk.split('\n').length - 1;
    if (isPauseDue && left <= plan.events / 2) {
      isPauseDue = false;
      pause(child, plan.pauseMs ?? 0);
    }
    if (before > 0 && left <= 0) killLater(child, plan.delayMs);
  });
  child.stderr.setEncoding('utf8').on('data', (chunk: string) => (errors += chunk));
  await closed;
  clearTimeout(patience);
  const end = `${child.exitCode ?? child.signalCode} ${errors}`;
  assert.is(end, 'SIGKILL ', `it ended by itself: ${end}`);
  assert.ok(left <= 0, `it hangs: ${left} of ${plan.events} events did not come`);
  return historyFromLines(keyValueCodec, text);
}

function killLater(child: ChildProcess, delayMs: number): void {
  const timer = setTimeout(() => child.kill('SIGKILL'), delayMs);
  child.once('exit', () => clearTimeout(timer));
}

function pause(child: ChildProcess, ms: number): void {
  child.kill('SIGSTOP');
  const timer = setTimeout(() => child.kill('SIGCONT'), ms);
  child.once('exit', () => clearTimeout(timer));
}

/** Reads the store in this process after the last kill. */
export async function readAll(folder: string, options: ThemisOptions): Promise<KeyValueHistory> {
  const recorder = new ClientRecorder<KeyValueInput, KeyValueOutput>(() =>
    Number(process.hrtime.bigint()),
  );
  const db = await open(folder, options);
  try {
    if (options.replicas === undefined) assert.equal((await db.info()).recovery.damages, []);
    for (const key of clientKeys) {
      const id = recorder.invoke(-1, { f: 'get', key });
      recorder.ok(id, (await db.get(key)) ?? null);
    }
  } finally {
    await db.close();
  }
  return recorder.events();
}

/** The history is one that could accuse: much was done, killed, and seen after a kill. */
export function assertTelling(operations: readonly KeyValueOperation[], kills: number): void {
  const writes = operations.filter(({ input }) => input.f !== 'get');
  const answered = writes.filter(({ outcome }) => outcome.kind === 'answered').length;
  assert.ok(answered > 20 * kills, `${answered} writes were answered`);
  assert.ok(answered < writes.length, 'some were not');
  const last = operations.findLast(({ outcome }) => {
    return outcome.kind === 'answered' && typeof outcome.output === 'string';
  });
  assert.ok(last !== undefined, 'values were read');
  const at = operations.indexOf(last);
  const wrong = { kind: 'answered', output: 'never written' } as const;
  const changed = operations.with(at, { ...last, outcome: wrong });
  assert.is(checkLinearizability(changed).kind, 'not-linearizable');
}
