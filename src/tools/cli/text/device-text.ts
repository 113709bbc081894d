/** Devices of large values, in words and tables. */

import type { Themis } from '../../../api/database/index.ts';
import { countText, escapedLine, must, plural } from '../../../runtime/base/index.ts';
import { type FileSystem, unlessRejected } from '../../../runtime/io/index.ts';
import type { DeviceStatus } from '../../../store/contract/index.ts';
import type { Style } from './style.ts';
import { renderTable } from './table.ts';
import { bytesText } from './units-text.ts';

const tones = { healthy: 'good', degraded: 'warn', rebuilding: 'warn', failed: 'bad' } as const;

/** `healthy`, `failed, replaced`, `healthy spare`. */
function stateText({ state, role }: DeviceStatus): string {
  return state + { active: '', spare: ' spare', replaced: ', replaced' }[role];
}

/** One row a device, followed by the reason for each unhealthy one. */
export function deviceTable(devices: readonly DeviceStatus[], style: Style): string {
  const rows = devices.map((device) => [
    String(device.number),
    stateText(device),
    countText(device.fragments),
    bytesText(device.liveBytes),
    bytesText(device.deadBytes),
    device.state === 'failed' ? '-' : bytesText(device.freeBytes),
    device.path,
  ]);
  const reasons = devices
    .filter(({ state }) => state !== 'healthy')
    .map(({ number, state, why }) => `device ${number} is ${state}: ${escapedLine(String(why))}\n`);
  const titles = ['>Device', 'State', '>Fragments', '>Holds', '>To free', '>Free', 'Folder'];
  const paint = (cell: string, row: number, column: number): string => {
    const { state } = must(devices[row], 'a device for each row');
    return titles[column] === 'State' ? style[tones[state]](cell) : cell;
  };
  return renderTable(titles, rows, paint) + reasons.join('');
}

/** `5 healthy, 1 failed, 1 spare`. */
export function deviceCounts(devices: readonly DeviceStatus[]): string {
  const states = ['healthy', 'degraded', 'rebuilding', 'failed'] as const;
  const active = devices.filter(({ role }) => role !== 'spare');
  const parts = states
    .map((state) => ({ state, count: active.filter((one) => one.state === state).length }))
    .filter(({ count }) => count > 0)
    .map(({ state, count }) => `${countText(count)} ${state}`);
  const spares = devices.length - active.length;
  return [...parts, ...(spares === 0 ? [] : [plural(spares, 'spare')])].join(', ');
}

/**
 * A warning about devices that share a file system; null if each has its own, or if there is only
 * one. Ignores missing folders.
 */
export function sharedDriveText(
  fileSystem: FileSystem,
  devices: readonly DeviceStatus[],
): string | null {
  const present = devices.filter(
    ({ state, path }) => state !== 'failed' && fileSystem.stat(path)?.kind === 'directory',
  );
  const groups = Map.groupBy(present, ({ path }) => fileSystem.space(path).fileSystemId);
  const shared = [...groups.values()].filter((same) => same.length > 1);
  if (shared.length === 0) return null;
  if (groups.size === 1) {
    return (
      `all ${present.length} devices are folders on one file system: that protects from rot and ` +
      'lost files, not from a lost drive'
    );
  }
  const lists = shared.map((same) => same.map(({ number }) => number).join(', ')).join('; ');
  return `devices ${lists} share a file system: a drive that is lost takes all of them`;
}

/**
 * Resolves when the survey of the devices has ended. Repairs that it starts continue afterwards.
 * A store that is only read repairs nothing, and surveys for its health.
 */
export async function surveyed(store: Themis): Promise<void> {
  if ((await store.devices()).length === 0) return;
  const survey = new Promise<void>((resolve, reject) => {
    store.repair({ onProgress: () => resolve() }).then(() => resolve(), reject);
  });
  if ((await unlessRejected(survey, 'THEMIS_READ_ONLY')) === null) await store.health();
}
