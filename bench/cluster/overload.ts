/**
 * Puts past the saturation of three nodes with four shards. Each round measures their capacity in a
 * closed loop, then offers half of it and three times as much at a fixed rate.
 */
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import path from 'node:path';
import { setImmediate as nextTurn, setTimeout as sleep } from 'node:timers/promises';
import { parseArgs } from 'node:util';
import { connect } from '../../src/api/client/index.ts';
import { codeOf } from '../../src/runtime/base/index.ts';
import { startNodes } from './themis-members.ts';

const { values } = parseArgs({
  options: {
    rounds: { type: 'string', default: '3' },
    'value-bytes': { type: 'string', default: '1000' },
    writers: { type: 'string', default: '1024' },
  },
});
const value = 'v'.repeat(Number(values['value-bytes']));
const measuredMs = 4_000;
/** New nodes reach their capacity after about 8 s. */
const warmupRuns = 3;
/** The queue that has formed when the overload is noticed takes seconds to drain. */
const settleMs = 12_000;
const keys = 10_000;
/**
 * Like requests from sockets, a backlog arrives over several turns of the event loop. In a single
 * turn it would keep the client from reading answers, for longer each time.
 */
const putsPerTurnMax = 1_024;

type Put = () => Promise<void>;

/** Puts a second. */
async function capacityOf(put: Put): Promise<number> {
  const endMs = performance.now() + measuredMs;
  let done = 0;
  const write = async (): Promise<void> => {
    for (; performance.now() < endMs; done++) await put();
  };
  await Promise.all(Array.from({ length: Number(values.writers) }, write));
  return (1000 * done) / measuredMs;
}

/** A latency counts from when its put was due. */
async function offer(put: Put, perSecond: number, warmupMs: number) {
  const beganMs = performance.now();
  const [fromMs, endMs] = [beganMs + warmupMs, beganMs + warmupMs + measuredMs];
  const latencies: number[] = [];
  let [sent, open, refused] = [0, 0, 0];
  const failed = (error: unknown): void => {
    if (codeOf(error) !== 'THEMIS_OVERLOADED') throw error;
    open--;
    refused++;
  };
  for (let nowMs = beganMs; nowMs < endMs; nowMs = performance.now()) {
    const due = ((nowMs - beganMs) * perSecond) / 1000;
    for (const end = Math.min(due, sent + putsPerTurnMax); sent < end; sent++, open++) {
      const dueMs = beganMs + (1000 * sent) / perSecond;
      put().then(() => {
        const doneMs = performance.now();
        open--;
        if (doneMs >= fromMs && doneMs < endMs) latencies.push(doneMs - dueMs);
      }, failed);
    }
    await (sent < due ? nextTurn() : sleep(1));
  }
  while (open > 0) await sleep(10);
  latencies.sort((a, b) => a - b);
  const at = (share: number) => Number(latencies[Math.floor(share * latencies.length)]?.toFixed(1));
  return {
    'offered/s': Math.round(perSecond),
    'done/s': Math.round((1000 * latencies.length) / measuredMs),
    'refused %': Math.round((100 * refused) / sent),
    'p50 ms': at(0.5),
    'p99 ms': at(0.99),
  };
}

const folder = mkdtempSync(path.join(tmpdir(), 'themis-overload-'));
const nodes = await startNodes(path.join(folder, 'nodes'), 3, { shards: 4 });
try {
  const db = await connect(nodes.addresses, { insecure: true });
  let next = 0;
  const put = () => db.put(`key:${next++ % keys}`, value);
  for (let run = 0; run < warmupRuns; run++) await capacityOf(put);
  const rows = [];
  for (let round = 0; round < Number(values.rounds); round++) {
    const capacity = await capacityOf(put);
    const [half, thrice] = [
      await offer(put, capacity / 2, 1_000),
      await offer(put, 3 * capacity, settleMs),
    ];
    rows.push(...[half, thrice].map((row) => ({ 'capacity/s': Math.round(capacity), ...row })));
    // Until the client no longer counts as overloaded.
    await sleep(1_200);
  }
  console.table(rows);
  await db.close();
} finally {
  await nodes.close();
  rmSync(folder, { recursive: true, force: true });
}
