/**
 * One writer against a map, through the public API, beside long iterators, snapshots, backups,
 * clears, compactions, closes and kills. Every read is compared.
 */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdtempSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { freeAddresses } from '../api/server/free-ports.ts';
import type { Counts, Plan } from './plan.ts';
import { Progress } from './progress.ts';

const child = fileURLToPath(new URL('./child.ts', import.meta.url));

/** Rejects at the first wrong read, error or crash, and then keeps the store for a diagnosis. */
export async function runModel(plan: Plan): Promise<Counts> {
  const folder = mkdtempSync(join(tmpdir(), 'themis-model-'));
  let progress = new Progress(plan, plan.form === 'nodes' ? await freeAddresses(3) : []);
  progress.save(folder);
  while (progress.lives < plan.lives) {
    const running = spawn(process.execPath, [child, folder], { stdio: ['ignore', 1, 'pipe'] });
    let errors = '';
    running.stderr?.setEncoding('utf8').on('data', (text) => {
      errors += text;
    });
    const [code, signal] = await once(running, 'close');
    const { kills } = progress.counts;
    progress = Progress.load(folder);
    // Windows reports a signal only to the process that has sent it.
    const isKilled = process.platform === 'win32' ? code === 1 : signal === 'SIGKILL';
    const hasKilledItself = isKilled && progress.counts.kills > kills;
    // A failed assertion of the engine may be only a warning.
    if ((code === 0 || hasKilledItself) && errors === '') continue;
    const run = `${plan.form}, seed ${plan.seed}`;
    throw new Error(`${run}: ended with ${signal ?? code}; the files are in ${folder}\n${errors}`);
  }
  rmSync(folder, { recursive: true });
  return progress.counts;
}
