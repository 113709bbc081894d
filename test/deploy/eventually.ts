import { setTimeout } from 'node:timers/promises';

/** Repeats `attempt` until it no longer throws, and throws its last error after the limit. */
export async function eventually<T>(attempt: () => T | Promise<T>, limitMs = 120_000): Promise<T> {
  for (const endMs = performance.now() + limitMs; ; await setTimeout(500)) {
    try {
      return await attempt();
    } catch (error) {
      if (performance.now() > endMs) throw error;
    }
  }
}
