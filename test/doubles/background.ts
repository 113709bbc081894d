/** A scheduler of background work on a test's clock. */
import { BackgroundScheduler } from '../../src/runtime/background/index.js';
import type { Timing } from '../../src/runtime/io/index.js';

export function backgroundOn({ clock, timers }: Timing): BackgroundScheduler {
  return new BackgroundScheduler({ clock, timers, keepAlive: () => () => undefined }, 'inline');
}
