/** Runs child.ts on the store of a site. */
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { createInterface } from 'node:readline';
import { fileURLToPath } from 'node:url';
import * as assert from 'uvu/assert';
import type { Themis } from '../../src/index.ts';
import type { Job } from './child.ts';
import type { Trial } from './trial.ts';

/**
 * Kills the child once it has printed `linesMax` lines; without that it must exit by itself.
 * Returns all its lines, and a handle that was opened after its end.
 */
export async function runChild(
  { site, prefix, keys, another }: Trial,
  work: Job['work'],
  linesMax?: number,
  afterExit?: () => Promise<void>,
): Promise<{ lines: string[]; db: Themis }> {
  const job: Job = { access: site.access, work, name: prefix, keys };
  const lines: string[] = [];
  const run = async (): Promise<void> => {
    const path = fileURLToPath(new URL('child.ts', import.meta.url));
    const child = spawn(process.execPath, [path, JSON.stringify(job)], {
      stdio: ['ignore', 'pipe', 'inherit'],
      timeout: 120_000,
    });
    const exit = once(child, 'exit');
    for await (const line of createInterface(child.stdout)) {
      if (lines.push(line) === linesMax) child.kill('SIGKILL');
    }
    assert.equal(await exit, linesMax === undefined ? [0, null] : [null, 'SIGKILL']);
    await afterExit?.();
  };
  return { lines, db: await (site.isExclusive ? site.reopen(run) : run().then(another)) };
}
