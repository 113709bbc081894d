/**
 * Makes a closed data folder the owner of its outside devices. It frees nothing: the next open that
 * writes does. After a crash each device has its old or its new owner, an open needs all of them,
 * and either folder can take them over again.
 */
import { markFolder } from '../../runtime/io/index.ts';
import type { DeviceIdentity, Owner } from './device-identity.ts';
import { DeviceLocks, type LockFolder } from './device-locks.ts';
import { checkOwner, isSame } from './device-recognition.ts';
import { type DeviceTable, readTable, writeTable } from './device-table.ts';
import { type OwnerFiles, ownerName, readOwner, writeOwner } from './owner-record.ts';
import { isOutside } from './owner-verdict.ts';
import { recognizeFolder, whyNotOwn } from './recognition.ts';

export interface TakeOverRequest extends Owner {
  /** The data folder; the caller holds its lock. */
  readonly directory: string;
  /** Devices that the table lacks, or has under another path. */
  readonly paths: readonly string[];
  readonly lockFolder: LockFolder;
}

export interface TakeOverReport {
  readonly taken: readonly string[];
  /** Devices that keep their owner. */
  readonly missed: readonly { readonly path: string; readonly why: string }[];
}

interface TakenDevice {
  readonly path: string;
  readonly identity: DeviceIdentity;
  readonly sequence: number;
}

/** After a crash, the former owner's table may be one ahead of the device. */
const sequenceStep = 2;

/** Throws LEVEL_LOCKED and THEMIS_FOLDER_FOREIGN before any change, and system errors. */
export async function takeOverDevices(
  files: OwnerFiles,
  request: TakeOverRequest,
): Promise<TakeOverReport> {
  const { fileSystem, kernel } = files;
  const { directory } = request;
  const read = readTable(fileSystem, directory, kernel);
  const table = read.kind === 'valid' ? read.value : null;
  const rows = table?.rows ?? [];
  const folders = [...new Set([...request.paths, ...rows.map(({ path }) => path)])]
    .filter((path) => isOutside(fileSystem, directory, path))
    .map((path) => ({ path, found: recognizeFolder(fileSystem, path, kernel) }));
  const present = folders.flatMap(({ path, found }) =>
    found.kind === 'device' ? { path, identity: found.identity } : [],
  );
  for (const { path, identity } of present) checkOwner(path, identity, request);
  // A device that is given under a new path may have its original at the old one.
  const firstWith = (id: Uint8Array) =>
    present.find(({ identity }) => isSame(identity.deviceId, id));
  const devices = present.filter((device) => device === firstWith(device.identity.deviceId));
  const locks = new DeviceLocks(request);
  try {
    await locks.takeEarly(devices.map(({ path }) => path));
    const taken = devices.map((device) => {
      const before = readOwner(files, `${device.path}/${ownerName}`)?.sequence ?? 0;
      return { ...device, sequence: before + sequenceStep };
    });
    if (table !== null) writeTable(fileSystem, directory, kernel, tableWith(table, taken));
    const owner = markFolder(fileSystem, directory);
    for (const { path, sequence } of taken) {
      const owned = markFolder(fileSystem, path);
      writeOwner(files, `${path}/${ownerName}`, { owner, owned, sequence, keptUpTo: 0 });
    }
  } finally {
    await locks.close();
  }
  const unneeded = rows.filter((row) => row.role === 'replaced' || firstWith(row.deviceId));
  const missed = folders
    .filter(
      ({ path, found }) => found.kind !== 'device' && !unneeded.some((row) => row.path === path),
    )
    .map(({ path, found }) => ({ path, why: whyNotOwn(found) }));
  return { taken: devices.map(({ path }) => path), missed };
}

function tableWith(table: DeviceTable, taken: readonly TakenDevice[]): DeviceTable {
  const generations = taken.map(({ identity }) => identity.generation);
  const rows = table.rows.map((row) => {
    const device = taken.find(({ identity }) => isSame(identity.deviceId, row.deviceId));
    return device === undefined
      ? row
      : { ...row, path: device.path, ownerSequence: device.sequence };
  });
  return { ...table, generation: Math.max(table.generation, ...generations), rows };
}
