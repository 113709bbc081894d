/**
 * The cost of an archive to a store at its full rate. A virtual machine's speed drifts by more than
 * that, so the stores take turns, each in a process that is stopped outside its turn: its
 * compactions and uploads then cannot run at another's expense. Two stores of each kind show the
 * error of the method.
 */
import { type ChildProcess, fork } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setTimeout as sleep } from 'node:timers/promises';
import { fileURLToPath } from 'node:url';
import { parseArgs } from 'node:util';
import { open } from '../../src/index.ts';
import { limits } from '../../src/runtime/config/index.ts';
import { figure, renderTable } from '../harness/index.ts';
import { keyOf, Shuffle, ValueSource } from './data.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '7' },
    turns: { type: 'string', default: '12' },
    store: { type: 'string' },
    archive: { type: 'string' },
  },
});
const [writers, valueBytes, warmupTurns] = [256, 100, 3];
/** One cut in each turn. Its timer runs on in a stopped process, so shorter turns would add cuts. */
const turnMs = 0.95 * limits.archiveCutMs;

/** Puts new keys until the parent ends this process, and answers each message with their count. */
async function fill(folder: string, archive: string | undefined): Promise<void> {
  const bytes = { keyEncoding: 'buffer', valueEncoding: 'buffer' } as const;
  const db = await open<Uint8Array, Uint8Array>(folder, { ...bytes, archive });
  const [order, source] = [new Shuffle(2 ** 31, 1), new ValueSource(1, valueBytes)];
  let puts = 0;
  process.on('message', () => process.send?.(puts)).on('disconnect', () => process.exit());
  process.send?.(puts);
  const write = async (): Promise<void> => {
    for (;;) {
      const number = order.at(puts++);
      await db.put(keyOf(number), source.next(number, 0));
    }
  };
  await Promise.all(Array.from({ length: writers }, write));
}

/** Resolves with the next message of a running child, and stops it. */
async function countOf(child: ChildProcess): Promise<number> {
  const [puts] = await once(child, 'message', { signal: AbortSignal.timeout(60_000) });
  child.kill('SIGSTOP');
  return puts;
}

/** Returns the puts of each child since its start. */
async function takeTurns(children: readonly ChildProcess[], turns: number): Promise<number[]> {
  for (let turn = 0; turn < turns; turn++) {
    for (const child of turn % 2 === 0 ? children : children.toReversed()) {
      child.kill('SIGCONT');
      await sleep(turnMs);
      child.kill('SIGSTOP');
    }
  }
  const counts: number[] = [];
  for (const child of children) {
    child.send('count');
    child.kill('SIGCONT');
    counts.push(await countOf(child));
  }
  return counts;
}

/** Puts a second of two stores without an archive, and of two with one. */
async function measure(turns: number): Promise<number[]> {
  const parent = mkdtempSync(path.join(tmpdir(), 'themis-archive-cost-'));
  const children: ChildProcess[] = [];
  try {
    for (const name of ['plain-1', 'archived-1', 'archived-2', 'plain-2']) {
      const folder = path.join(parent, name);
      const archive = name.startsWith('archived') ? ['--archive', `${folder}.archive`] : [];
      const child = fork(fileURLToPath(import.meta.url), ['--store', folder, ...archive]);
      children.push(child);
      await countOf(child);
    }
    const before = await takeTurns(children, warmupTurns);
    const after = await takeTurns(children, turns);
    return [0, 3, 1, 2].map((at) => {
      return (1000 * ((after[at] ?? 0) - (before[at] ?? 0))) / (turns * turnMs);
    });
  } finally {
    const killed = children.filter((child) => child.kill('SIGKILL'));
    await Promise.all(killed.map((child) => once(child, 'exit')));
    rmSync(parent, { recursive: true, force: true });
  }
}

if (values.store !== undefined) await fill(values.store, values.archive);
const rows: string[][] = [];
for (let round = 1; round <= Number(values.rounds); round++) {
  const rates = await measure(Number(values.turns));
  const [a = 0, b = 0, c = 0, d = 0] = rates;
  const cost = `${(100 * (1 - (c + d) / (a + b))).toFixed(1)} %`;
  rows.push([String(round), ...rates.map((rate) => figure(rate)), cost]);
}
const columns = ['round', 'puts/s without', 'without', 'with an archive', 'with', 'cost'];
console.log(renderTable({ columns, rows }).join('\n'));
