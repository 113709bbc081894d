/** The settings and the setup that both kinds of run share. */
import { join } from 'node:path';
import type { ProtocolName } from '../../protocols/transaction/index.ts';
import { machineMs, nodeClock, seededRandom, systemRandom } from '../../runtime/io/index.ts';
import type { NodesClock } from '../checker/index.ts';
import { type ChaosDeps, Site } from './rig/site.ts';
import type { WorkloadSettings } from './workloads/all-workloads.ts';
import type { WorkloadName } from './workloads/workload-names.ts';

export interface ChaosSettings {
  readonly seed: number;
  /** A run takes longer if the cluster needs longer to recover. */
  readonly seconds: number;
  /** How much longer a run may go on while a check lacks evidence. */
  readonly extraSeconds: number;
  /** Always includes `writes`, and `lists` if it includes `watch`. */
  readonly workloads: readonly WorkloadName[];
  /** Null: chosen from the seed. */
  readonly protocol: ProtocolName | null;
  /** The run creates its own folder in here. */
  readonly parentFolder: string;
  readonly isKept: boolean;
}

const protocols: readonly ProtocolName[] = ['two-phase', 'three-phase', 'percolator'];

/** The name does not depend on the seed: two runs must not share keys or folders. */
export function beginRun(settings: ChaosSettings, deps: ChaosDeps, scenario: string) {
  const bytes = Buffer.alloc(6);
  systemRandom().stream('run').fill(bytes);
  const name = `themis-chaos-${bytes.toString('hex')}`;
  const choice = seededRandom(settings.seed).stream(`protocol ${scenario}`).below(protocols.length);
  const protocol = settings.protocol ?? protocols[choice] ?? 'two-phase';
  const shared: WorkloadSettings = {
    name,
    protocol,
    originMs: machineMs(),
    nodesClock: localClock(),
  };
  return { site: new Site(deps, join(settings.parentFolder, name), settings.isKept), shared };
}

/** For nodes or an owner that read this machine's wall clock, which has whole milliseconds. */
function localClock(): NodesClock {
  return { offsetMs: nodeClock().wallMs() - machineMs(), errorMs: 20 };
}
