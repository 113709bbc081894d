/** Flags of a node for failover, and the options that they set. */
import { resolve } from 'node:path';
import type { NodeOptions } from '../../../cluster/member/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { Flag } from '../common/flag.ts';
import type { Settings } from '../common/settings.ts';

const seconds = { kind: 'number', isWhole: false } as const;
const silence = { ...seconds, min: limits.silenceSecondsMin, max: limits.silenceSecondsMax };

export const failoverFlags: readonly Flag[] = [
  { key: 'spare', kind: 'switch', description: 'join without replicas, and replace a lost node' },
  {
    key: 'lostAfterSeconds',
    ...silence,
    defaultText: String(limits.nodeLostMs / 1000),
    description: 'silence after which the replicas of a node are rebuilt on others',
  },
  {
    key: 'fenceAgent',
    kind: 'text',
    placeholder: 'program',
    description: 'a ClusterLabs agent that powers silent nodes off, such as fence_ipmilan',
  },
  {
    key: 'fenceOptions',
    kind: 'text',
    placeholder: 'file',
    description: 'name=value lines for the agent; without a file: plug={host}',
  },
  {
    key: 'fenceAfterSeconds',
    ...silence,
    defaultText: String(limits.fenceAfterSeconds),
    description: 'silence after which a node is powered off',
  },
  {
    key: 'fenceTimeoutSeconds',
    ...seconds,
    min: 1,
    max: limits.fenceTimeoutSecondsMax,
    defaultText: String(limits.fenceTimeoutSeconds),
    description: 'how long one call of the agent may take',
  },
  {
    key: 'fenceDryRun',
    kind: 'switch',
    description: 'only report which node would be powered off',
  },
];

/** Paths are absolute, because later starts take them from the node's folder. */
export function failoverOptions(settings: Settings): Partial<NodeOptions> {
  // An empty value overrides that of the last start.
  const agent = settings.text('fenceAgent') || undefined;
  const file = settings.text('fenceOptions') || undefined;
  return {
    spare: settings.isOn('spare') || undefined,
    lostAfterSeconds: settings.number('lostAfterSeconds') ?? undefined,
    fenceAgent: agent?.includes('/') ? resolve(agent) : agent,
    fenceOptions: file && resolve(file),
    fenceAfterSeconds: settings.number('fenceAfterSeconds') ?? undefined,
    fenceTimeoutSeconds: settings.number('fenceTimeoutSeconds') ?? undefined,
    fenceDryRun: settings.isOn('fenceDryRun') || undefined,
  };
}
