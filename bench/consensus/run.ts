/**
 * One measurement as a function of plain data: the same whether it is called here or in a process
 * of its own (child.ts).
 */
import {
  closedLoop,
  EventLoopMonitor,
  openLoop,
  realPacer,
  type Sample,
  type Timing,
} from '../harness/index.ts';
import { keyOf, Meter, Shuffle, ValueSource } from '../kv/index.ts';
import { type IdleResult, type IdleRun, measureIdle } from './idle.ts';
import { openSetting, type Setting, type Subject } from './setting.ts';

interface WriteRun extends Timing {
  readonly folder: string;
  readonly valueBytes: number;
}

/** Puts in a closed loop. */
export interface PutRun extends WriteRun {
  readonly kind: 'put';
  readonly setting: Setting;
  readonly writers: number;
}

/** Puts at a fixed rate on one voter, synced or not. */
export interface PaceRun extends WriteRun {
  readonly kind: 'pace';
  readonly durability: 'sync' | 'buffered';
  readonly perSecond: number;
}

export type ConsensusRun = PutRun | PaceRun | IdleRun;

const randomKeys = 100_000_000;
/** Requests that may be open at once at a fixed rate; reached only when the store stalls. */
const outstandingMax = 16_384;

export function runConsensus(run: ConsensusRun): Promise<Sample | IdleResult> {
  switch (run.kind) {
    case 'put':
      return runPuts(run);
    case 'pace':
      return runPaced(run);
    case 'idle':
      return measureIdle(run);
  }
}

async function runPuts(run: PutRun): Promise<Sample> {
  const subject = await openSetting(run.setting, run.folder);
  try {
    const meter = new Meter();
    const { keyNumber, operation } = putting(subject, run);
    const loop = new EventLoopMonitor();
    await loop.start();
    const result = await closedLoop({ ...run, ...meter, operation });
    const eventLoop = await loop.stop();
    await meter.verify(subject, result.nextSequence, keyNumber, keyOf);
    return meter.sample(result, { eventLoop });
  } finally {
    await subject.close();
  }
}

async function runPaced(run: PaceRun): Promise<Sample> {
  const { durability, perSecond: ratePerSecond } = run;
  const subject = await openSetting('one voter', run.folder, { durability });
  try {
    const meter = new Meter();
    const { keyNumber, operation } = putting(subject, run);
    const pacer = realPacer;
    const result = await openLoop({
      ...run,
      ...meter,
      ratePerSecond,
      outstandingMax,
      operation,
      pacer,
    });
    // Writes commit in order, so this one follows those that the loop did not wait for.
    await operation(result.nextSequence);
    await meter.verify(subject, result.nextSequence, keyNumber, keyOf);
    return meter.sample({ operations: result.completed, elapsedMs: result.elapsedMs });
  } finally {
    await subject.close();
  }
}

/** Puts of distinct keys in random order. */
function putting(subject: Subject, { seed, valueBytes }: WriteRun) {
  const shuffle = new Shuffle(randomKeys, seed);
  const values = new ValueSource(seed, valueBytes);
  const keyNumber = (sequence: number): number => shuffle.at(sequence % randomKeys);
  const operation = (sequence: number): Promise<void> => {
    const number = keyNumber(sequence);
    return subject.put(keyOf(number), values.next(number, sequence));
  };
  return { keyNumber, operation };
}
