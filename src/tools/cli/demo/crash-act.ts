/** Act 2: a writing process is killed, and every write that it saw acknowledged must be there. */

import { countText, plural } from '../../../runtime/base/index.ts';
import { seededRandom } from '../../../runtime/io/index.ts';
import { demoEngineFlags } from '../common/engine-flags.ts';
import { settingWords } from '../common/settings.ts';
import { durationText } from '../text/units-text.ts';
import { Child } from './child.ts';
import { onStore, type Scene, say } from './scene.ts';
import { workerCount, workerWrite } from './writer.ts';

const kills = 3;
const shareOfBudget = 0.05;
/** A child that has not opened its store by then is stuck. */
const openMsMax = 120_000;

export async function crashAct(scene: Scene) {
  const { ledger, seed, context } = scene;
  const moments = seededRandom(seed).stream('kill moments');
  let slowestMs = 0;
  let acknowledged = 0;
  let verifiedBytes = 0;
  for (let round = 1; round <= kills; round++) {
    // The second writer is killed while it recovers from the first kill.
    const moment = round === 2 ? 'opening' : 'open';
    const longest = round === 2 ? slowestMs : scene.budgetMs * shareOfBudget;
    const counts = await writeUntilKilled(scene, round, moment, (0.2 + moments.float()) * longest);
    for (const [worker, count] of counts.entries()) {
      for (let number = 0; number <= count; number++) {
        const { key, value } = workerWrite(seed, round, worker, number);
        if (number < count) ledger.acknowledged(key, value);
        else ledger.inFlight(key, value);
      }
      acknowledged += count;
    }
    await onStore(scene, async (store) => {
      slowestMs = Math.max(slowestMs, (await store.info()).recovery.durationMs);
      verifiedBytes += await ledger.verify(store, context.signal);
    });
  }
  const writes = `${countText(acknowledged)} writes were acknowledged before`;
  await say(scene, `   ${writes} ${plural(kills, 'kill')}, and all are there`);
  await say(scene, `   recovered in ${durationText(slowestMs)} at most`);
  return { kills, acknowledged, slowestMs, verifiedBytes };
}

/** Acknowledged writes by worker. Throws THEMIS_TASK_FAILED when the child ended by itself. */
async function writeUntilKilled(
  { context, folder, seed }: Scene,
  round: number,
  moment: 'opening' | 'open',
  delayMs: number,
): Promise<number[]> {
  const { timers } = context.environment;
  const flags = ['--dir', folder, '--seed', String(seed), '--round', String(round)];
  const options = settingWords(context.settings, demoEngineFlags);
  const counts = new Array<number>(workerCount).fill(0);
  const child = new Child(context, ['demo-writer', ...flags, ...options], (line) => {
    if (line === moment) timers.after(delayMs, () => child.kill());
    // The full stop distinguishes a whole line from one cut short by the kill: `1` of `12.`.
    const worker = /^\d+\.$/.test(line) ? Number.parseInt(line, 10) : -1;
    if (worker in counts) counts[worker] = (counts[worker] ?? 0) + 1;
  });
  const patience = timers.after(openMsMax, () => child.kill());
  await child.killed().finally(() => patience.cancel());
  return counts;
}
