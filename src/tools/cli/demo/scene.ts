/** State and helpers that the acts of the demo share. */

import type { Themis } from '../../../api/database/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import { pause, withHandle } from '../../../runtime/io/index.ts';
import type { CliContext } from '../common/command.ts';
import { engineOptions } from '../common/engine-flags.ts';
import { throwIfAborted } from '../common/with-store.ts';
import type { Ledger } from './ledger.ts';

export interface Scene {
  readonly context: CliContext;
  /** The folder of the store. */
  readonly folder: string;
  readonly ledger: Ledger;
  readonly seed: number;
  /** For the whole demo, in milliseconds; each act takes its share. */
  readonly budgetMs: number;
}

/** Writes a line for people; nothing with -o json. */
export async function say({ context }: Scene, line: string): Promise<void> {
  throwIfAborted(context.signal);
  if (!context.isJson) await context.terminal.write(`${line}\n`);
}

export function now({ context }: Scene): number {
  return context.environment.clock.monotonicMs();
}

/** Opens the store, runs something on it, and closes it whatever happens. */
export function onStore<T>(
  { context, folder }: Scene,
  use: (store: Themis) => Promise<T>,
): Promise<T> {
  throwIfAborted(context.signal);
  return withHandle(context.environment.openStore(folder, engineOptions(context.settings)), use);
}

const pollMs = 20;
/** Longer than the budget of the whole demo. */
const waitMsMax = 120_000;

/** Polls until `isDone`. Throws THEMIS_DEADLINE_EXCEEDED, which means that something is broken. */
export async function waitFor(scene: Scene, isDone: () => Promise<boolean>): Promise<void> {
  const { signal, environment } = scene.context;
  for (const endMs = now(scene) + scene.budgetMs + waitMsMax; !(await isDone());) {
    throwIfAborted(signal);
    if (now(scene) > endMs) {
      const message = 'the demo makes no progress; themis doctor checks this machine';
      throw new ThemisError('THEMIS_DEADLINE_EXCEEDED', message);
    }
    await pause(environment.timers, pollMs);
  }
}
