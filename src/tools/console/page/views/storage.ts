/** Devices, the redundancy of large values, and their repair. */
import type { VNode } from 'preact';
import type { CapacityReport } from '../../../../runtime/slo/index.ts';
import type { DeviceStatus, Health } from '../../../../store/contract/index.ts';
import { incompleteText } from '../../phrases.ts';
import { actionButton } from '../parts/action-dialog.ts';
import { useView } from '../parts/api.ts';
import { activityPanel, type ViewProps } from '../parts/cluster-parts.ts';
import { badge, el, empty, loaded, type Markup, panel, table } from '../parts/elements.ts';
import { amount, byteSize, moment } from '../parts/format.ts';
import { diskMeter } from './capacity.ts';

const deviceTones = {
  healthy: 'good',
  degraded: 'warn',
  rebuilding: 'info',
  failed: 'bad',
} as const;

export function StorageView({ health }: ViewProps): VNode {
  const buttons = (['repair', 'scrub'] as const).map((kind) =>
    actionButton({ kind }, 'large values'),
  );
  return el(
    'div.stack',
    activityPanel(health.activities.filter(({ kind }) => kind === 'repair')),
    panel('Large values', buttons, [missingShards(health), largeValues(health)]),
    health.devices.length > 0 && panel('Devices', null, devices(health.devices)),
    panel(
      'Disks',
      'The file system of each data folder',
      loaded(useView('capacity', 30_000), disks),
    ),
  );
}

function missingShards({ shards, groups }: Health): Markup {
  const missing = groups.flatMap(({ group, isReadable }) => {
    const isListed = shards.some(({ shardId }) => shardId === `${group}`);
    return group === 0 || isReadable || isListed ? [] : group;
  });
  return missing.length > 0 && el('p.notice.warn', incompleteText(missing));
}

function largeValues({ shards }: Health): Markup {
  if (shards.length === 0) return empty('No shard reports large values.');
  const state = (shard: Health['shards'][number]): Markup => {
    const text = shard.status.toLowerCase();
    if (shard.documentsUnrecoverable > 0) return badge('bad', text);
    return badge(text === 'healthy' ? 'good' : 'warn', text);
  };
  return table('Large values by shard', shards, [
    ['Shard', ({ shardId }) => el('strong', shardId)],
    ['State', (shard) => [state(shard), el('span.under', shard.lastError)], 'wrap'],
    ['Whole', ({ documentsHealthy }) => amount(documentsHealthy), 'number'],
    ['Degraded', ({ documentsDegraded }) => amount(documentsDegraded), 'number'],
    ['Unreadable', ({ documentsUnrecoverable }) => amount(documentsUnrecoverable), 'number'],
    ['Spare fragments', ({ redundancyLeft }) => amount(redundancyLeft), 'number'],
    ['Last survey', ({ lastScan }) => moment(lastScan), 'number'],
    ['Last repair', ({ lastRepair }) => moment(lastRepair), 'number'],
  ]);
}

function devices(all: readonly DeviceStatus[]): VNode {
  return table('Devices', all, [
    ['Device', ({ number }) => el('strong', number)],
    ['State', ({ state }) => badge(deviceTones[state], state)],
    ['Role', ({ role }) => role],
    ['Folder', ({ path, why }) => [el('code', path), el('span.under', why)], 'wrap'],
    ['Fragments', ({ fragments }) => amount(fragments), 'number'],
    ['Used', ({ liveBytes }) => byteSize(liveBytes), 'number'],
    ['To compact', ({ deadBytes }) => byteSize(deadBytes), 'number'],
    ['Free', ({ freeBytes }) => byteSize(freeBytes), 'number'],
  ]);
}

function disks({ nodes }: CapacityReport): VNode {
  return table('Disks', nodes, [
    ['Of', ({ node }) => el('strong', node === 0 ? 'This store' : `Node ${node}`)],
    ['Used', diskMeter, 'wide'],
    ['On disk', ({ folderBytes }) => byteSize(folderBytes), 'number'],
    ['Without log', ({ dataBytes }) => byteSize(dataBytes), 'number'],
    ['Free', ({ diskFreeBytes }) => byteSize(diskFreeBytes), 'number'],
    ['Size', ({ diskTotalBytes }) => byteSize(diskTotalBytes), 'number'],
  ]);
}
