/**
 * Compares the folders found at an open with the device table, and classifies each.
 *
 *   folder       known by its path   result
 *   empty        no                  a new device, made when the first blob is written
 *   missing      no                  the same
 *   empty        yes                 the device it was: failed until it comes back. Its drive is
 *                                    not mounted, so nothing is written to the folder below
 *   missing      yes                 the same
 *   unreadable, damaged, strange     yes: failed; no: THEMIS_FOLDER_INVALID
 *   any, of one that was replaced: left out, nothing is expected of it
 *
 *   identity     in the table        result
 *   of others    -                   THEMIS_FOLDER_FOREIGN
 *   twice        -                   THEMIS_DEVICE_DUPLICATE
 *   ours         yes, same gen.      as in the table: healthy, or rebuilding
 *   ours         yes, older gen.     restored from an older copy: rebuilding
 *   ours         no                  one that was removed: rebuilding
 *   ours         yes, replaced       it came back, and is used again: rebuilding
 *
 * Devices are identified by their id, so paths in another order, or moved, change nothing.
 */
import { bufferOf, ThemisError } from '../../runtime/base/index.ts';
import type { DeviceIdentity, Owner } from './device-identity.ts';
import { type DeviceState, healthy } from './device-state.ts';
import type { DeviceRole, DeviceRow, DeviceTable } from './device-table.ts';
import { type FoundFolder, whyNotOwn } from './recognition.ts';

export interface FolderAtPath {
  readonly path: string;
  readonly role: DeviceRole;
  readonly found: FoundFolder;
}

export interface RecognizedDevice {
  readonly path: string;
  readonly role: DeviceRole;
  readonly state: DeviceState;
  /** Null for a new device. */
  readonly number: number | null;
  /** Null: not a device yet, or it cannot be read. */
  readonly identity: DeviceIdentity | null;
  /** Its id in the table, when the folder cannot be read. */
  readonly knownId: Uint8Array | null;
}

/** `table` is null when there is none, or none that can be read. */
export function recognizeDevices(
  folders: readonly FolderAtPath[],
  table: DeviceTable | null,
  owner: Owner,
): RecognizedDevice[] {
  checkFolders(folders, owner);
  return folders.flatMap((folder) => recognize(folder, folders, table) ?? []);
}

/** Throws THEMIS_FOLDER_FOREIGN and THEMIS_DEVICE_DUPLICATE. */
export function checkFolders(folders: readonly FolderAtPath[], owner: Owner): void {
  for (const { path, found } of folders) {
    if (found.kind === 'device') checkOwner(path, found.identity, owner);
  }
  refuseDoubled(folders);
}

function recognize(
  { path, role, found }: FolderAtPath,
  folders: readonly FolderAtPath[],
  table: DeviceTable | null,
): RecognizedDevice | null {
  const before = knownByPath(path, folders, table);
  if (before?.role === 'replaced' && found.kind !== 'device') return null;
  const fresh = { path, role, number: null, identity: null, knownId: null };
  if (found.kind === 'device') return recognizeIdentity({ path, role, ...found }, folders, table);
  const isFree = found.kind === 'empty' || found.kind === 'missing';
  if (isFree && before === undefined) return { ...fresh, state: healthy };
  const isBroken = found.kind === 'damaged' || found.kind === 'strange';
  return lost(fresh, before, isBroken ? 'broken' : 'vanished', whyNotOwn(found));
}

function recognizeIdentity(
  found: Pick<RecognizedDevice, 'path' | 'role'> & {
    readonly identity: DeviceIdentity;
  },
  folders: readonly FolderAtPath[],
  table: DeviceTable | null,
): RecognizedDevice {
  const { path, identity } = found;
  const row = table?.rows.find(({ deviceId }) => isSame(deviceId, identity.deviceId));
  // A spare that became active stays active, however it is configured; a replaced device that
  // returns is used.
  const isActive = row?.role === 'active' || found.role === 'replaced';
  const role = isActive ? 'active' : found.role;
  const number = row?.number ?? null;
  const known = { path, role, number, identity, knownId: null };
  if (row === undefined) {
    // Without a table, the devices with the newest generation count as healthy.
    const newest = Math.max(...generations(folders));
    const state =
      table === null && identity.generation === newest
        ? healthy
        : rebuilding('it is missing from the table of devices');
    return { ...known, state, number: table === null ? ownNumber(identity, folders) : null };
  }
  if (identity.generation < row.generation) {
    const why = `it is of session ${identity.generation}, the store saw it in ${row.generation}`;
    return { ...known, state: rebuilding(`${why}: an older copy`) };
  }
  if (row.role === 'replaced') return { ...known, state: rebuilding('it had been replaced') };
  return { ...known, state: row.isRebuilding ? rebuilding('it was rebuilt before') : healthy };
}

/** The number stored in the device's identity, unless another device claims it too. */
function ownNumber({ number }: DeviceIdentity, folders: readonly FolderAtPath[]): number | null {
  const claims = folders.filter(
    ({ found }) => found.kind === 'device' && found.identity.number === number,
  );
  return claims.length === 1 ? number : null;
}

/** Rows of the table that match no folder by path or id. */
export function unnamedRows(
  rows: readonly DeviceRow[],
  folders: readonly FolderAtPath[],
): DeviceRow[] {
  return rows.filter(({ path, deviceId }) =>
    folders.every(
      (folder) =>
        folder.path !== path &&
        !(folder.found.kind === 'device' && isSame(folder.found.identity.deviceId, deviceId)),
    ),
  );
}

/** The row of the device that was at this path, unless that device was found at another path. */
function knownByPath(
  path: string,
  folders: readonly FolderAtPath[],
  table: DeviceTable | null,
): DeviceRow | undefined {
  const row = table?.rows.find((one) => one.path === path);
  if (row === undefined) return undefined;
  const isElsewhere = folders.some(
    ({ found }) => found.kind === 'device' && isSame(found.identity.deviceId, row.deviceId),
  );
  return isElsewhere ? undefined : row;
}

function lost(
  fresh: Pick<RecognizedDevice, 'path' | 'role'>,
  before: DeviceRow | undefined,
  cause: 'vanished' | 'broken',
  why: string,
): RecognizedDevice {
  if (before === undefined) {
    const advice = 'Give an empty folder, or one that this store made a device.';
    throw new ThemisError('THEMIS_FOLDER_INVALID', `${fresh.path} is no device: ${why}. ${advice}`);
  }
  const { number, deviceId: knownId } = before;
  const state = { kind: 'failed', cause, why } as const;
  return { ...fresh, number, identity: null, knownId, state };
}

/** Throws THEMIS_FOLDER_FOREIGN when the device belongs to another store. */
export function checkOwner(path: string, identity: Owner, owner: Owner): void {
  for (const part of ['clusterId', 'nodeId'] as const) {
    if (isSame(identity[part], owner[part])) continue;
    const what = part === 'clusterId' ? 'cluster' : 'store';
    const [its, own] = [identity, owner].map((one) => bufferOf(one[part]).toString('hex'));
    throw new ThemisError(
      'THEMIS_FOLDER_FOREIGN',
      `Device ${path} belongs to ${what} ${its}, not to ${own}. Give an empty folder instead.`,
    );
  }
}

function refuseDoubled(folders: readonly FolderAtPath[]): void {
  const seen = new Map<string, string>();
  for (const { path, found } of folders) {
    const isTwice = folders.filter((other) => other.path === path).length > 1;
    if (isTwice) {
      throw new ThemisError('THEMIS_DEVICE_DUPLICATE', `${path} is given twice; give it once.`);
    }
    if (found.kind !== 'device') continue;
    const id = bufferOf(found.identity.deviceId).toString('hex');
    const other = seen.get(id);
    if (other !== undefined) {
      throw new ThemisError(
        'THEMIS_DEVICE_DUPLICATE',
        `${other} and ${path} are the same device, or copies of one; leave one of them out.`,
      );
    }
    seen.set(id, path);
  }
}

function generations(folders: readonly FolderAtPath[]): number[] {
  return folders.map(({ found }) => (found.kind === 'device' ? found.identity.generation : 0));
}

function rebuilding(why: string): DeviceState {
  return { kind: 'rebuilding', isFull: false, why };
}

export function isSame(a: Uint8Array, b: Uint8Array): boolean {
  return bufferOf(a).equals(b);
}
