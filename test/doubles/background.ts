/** A scheduler of background work on a test's clock. */
import { BackgroundScheduler } from '../../src/runtime/background/index.ts';
import type { Timing } from '../../src/runtime/io/index.ts';

export function backgroundOn({ clock, timers }: Timing): BackgroundScheduler {
  return new BackgroundScheduler({ clock, timers, keepAlive: () => () => undefined }, 'inline');
}
