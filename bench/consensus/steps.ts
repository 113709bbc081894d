/** The unavoidable steps of a durable write on this machine: one sync, and thread wake-ups. */
import { nodeFileSystem } from '../../src/runtime/io/index.ts';
import { measureSync, measureWakeUp } from '../check/index.ts';

export interface Steps {
  readonly syncUs: number;
  readonly wakeUpUs: number;
}

const syncsMs = 200;
const wakeUps = 500;

export async function measureSteps(folder: string): Promise<Steps> {
  const modes = measureSync(nodeFileSystem(), folder, { durationMs: syncsMs });
  const usable = modes.flatMap(({ mode, latency }) =>
    latency === null ? [] : [{ mode, latency }],
  );
  const own = usable.find(({ mode }) => mode === 'direct') ?? usable[0];
  const { p50Us: wakeUpUs } = await measureWakeUp(wakeUps);
  return { syncUs: own?.latency.p50Us ?? Number.NaN, wakeUpUs };
}
