/**
 * The sweeps at full size, behind `npm run sweep`:
 *
 *   node test/sweep.ts [name ...] [--seed n] [--operations n] [--gigabytes n]
 *
 * Without names every sweep runs. A violation ends its sweep with the line that repeats the case;
 * the others go on. Exit code 0: none was found. 1: some were. 2: unknown name or option.
 */
import { parseArgs } from 'node:util';
import { codeOf, messageOf } from '../src/runtime/base/index.ts';
import { sweeps } from './crash/all-sweeps.ts';
import { holdDist } from './runner/hold-dist.ts';

interface Size {
  readonly seed: number;
  readonly operations: number;
  readonly gigabytes: number;
}

function readArguments(): { names: readonly string[]; size: Size } {
  const { values, positionals } = parseArgs({
    allowPositionals: true,
    options: {
      seed: { type: 'string', default: '1' },
      operations: { type: 'string', default: '500' },
      gigabytes: { type: 'string' },
    },
  });
  const unknown = positionals.find((name) => !Object.hasOwn(sweeps, name));
  const known = Object.keys(sweeps);
  if (unknown !== undefined) {
    throw new RangeError(`no sweep is named ${unknown}; there are ${known.join(', ')}`);
  }
  const [seed, operations] = [Number(values.seed), Number(values.operations)];
  if (!Number.isSafeInteger(seed) || !Number.isSafeInteger(operations) || operations < 1) {
    throw new RangeError('--seed and --operations need whole numbers');
  }
  const gigabytes = Number(values.gigabytes ?? operations / 500);
  if (!Number.isFinite(gigabytes) || gigabytes <= 0) {
    throw new RangeError('--gigabytes needs a number above 0');
  }
  const names = positionals.length > 0 ? positionals : known;
  return { names, size: { seed, operations, gigabytes } };
}

/** Runs one; true when it found nothing. */
async function run(name: string, size: Size): Promise<boolean> {
  const began = performance.now();
  const seconds = (): string => `${((performance.now() - began) / 1000).toFixed(1)} s`;
  const show = process.stdout.isTTY === true;
  const progress = (states: number): void => {
    if (show) process.stdout.write(`\r${name}: ${states} states, ${seconds()} `);
  };
  try {
    const sweep = sweeps[name];
    if (sweep === undefined) throw new RangeError(`no sweep is named ${name}`);
    const { states, outcomes } = await sweep({ ...size, progress });
    console.log(`${show ? '\r' : ''}${name}: ${states} states, ${seconds()}`);
    for (const [outcome, count] of Object.entries(outcomes)) {
      console.log(`${String(count).padStart(9)}  ${outcome}`);
    }
    return true;
  } catch (error) {
    console.log(`${show ? '\n' : ''}${name}: VIOLATION after ${seconds()}\n  ${messageOf(error)}`);
    return false;
  }
}

holdDist();
try {
  const { names, size } = readArguments();
  let violations = 0;
  for (const name of names) if (!(await run(name, size))) violations++;
  console.log(violations === 0 ? 'No violation.' : `${violations} sweeps found violations.`);
  process.exitCode = violations === 0 ? 0 : 1;
} catch (error) {
  if (!(error instanceof RangeError) && !codeOf(error)?.startsWith('ERR_PARSE_ARGS')) throw error;
  console.error(messageOf(error));
  process.exitCode = 2;
}
