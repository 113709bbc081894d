/**
 * Decides whether a data folder owns a device outside it. A copy of the folder has the same ids and
 * names the same devices, and would free every value there that its own state does not name.
 *
 * The first row that applies decides. "Same folder": it has the inode of the recorded owner, or the
 * device was copied too, so that the recorded owner does not share it.
 *
 *   recorded owner     sequence in table   same folder   verdict    for example
 *   none               -                   -             unproven   none was written yet
 *   exists elsewhere   -                   -             copy       cp -a, a snapshot
 *   -                  lower               -             outdated   a rollback
 *   -                  -                   no            copy       cp -a, out of sight
 *   -                  none                yes           unproven   a lost table, a downgrade
 *   -                  current             yes           owner      mv, a remount, a container
 *
 * `copy` and `outdated` are refused. An owner that is out of sight stays the owner, so a move to
 * another file system needs a takeover. An `unproven` folder keeps all blobs that exist by then.
 */
import { ThemisError } from '../../runtime/base/index.ts';
import {
  type FileSystem,
  type FolderMark,
  hasMark,
  ifReachable,
  isElsewhere,
  isSameFolder,
  leadsElsewhere,
  markFolder,
  parentOf,
  unchangedFiles,
} from '../../runtime/io/index.ts';
import { readTable } from './device-table.ts';
import { inspectOwner, type OwnerFiles, type OwnerRecord, ownerName } from './owner-record.ts';

export type OwnerVerdict =
  | { readonly kind: 'owner' | 'unproven' }
  /** `owner` is the path of the folder that owns the device. */
  | { readonly kind: 'copy' | 'outdated'; readonly owner: string };

export interface AskingFolder {
  readonly directory: string;
  /** The device's sequence in the table of this folder; 0 for none. */
  readonly sequence: number;
}

export interface ExaminedOwner {
  readonly verdict: OwnerVerdict;
  readonly record: OwnerRecord | null;
  readonly isDamaged: boolean;
  /** The device's folder now. */
  readonly owned: FolderMark;
}

/** Null for a device that is copied with its data folder. Writes nothing; throws system errors. */
export function examineOwner(
  files: OwnerFiles,
  device: string,
  asker: AskingFolder,
): ExaminedOwner | null {
  if (!isOutside(files.fileSystem, asker.directory, device)) return null;
  const { record, isDamaged } = inspectOwner(files, `${device}/${ownerName}`);
  const verdict = judgeOwner(files, device, asker, record);
  return { verdict, record, isDamaged, owned: markFolder(files.fileSystem, device) };
}

function judgeOwner(
  files: OwnerFiles,
  device: string,
  { directory, sequence }: AskingFolder,
  record: OwnerRecord | null,
): OwnerVerdict {
  if (record === null) return { kind: 'unproven' };
  const { fileSystem } = files;
  const owner = record.owner.path;
  const isShared = isElsewhere(fileSystem, record.owner, directory);
  if (isShared && usesDevice(files, owner, device, record)) return { kind: 'copy', owner };
  if (sequence > 0 && sequence < record.sequence) return { kind: 'outdated', owner };
  if (namesAnother(fileSystem, record, directory, device)) return { kind: 'copy', owner };
  return { kind: sequence === 0 ? 'unproven' : 'owner' };
}

/** Whether the record in `owned` names another folder than `directory`, and is no copied record. */
export function namesAnother(
  fileSystem: FileSystem,
  record: OwnerRecord,
  directory: string,
  owned: string,
): boolean {
  return !hasMark(fileSystem, directory, record.owner) && hasMark(fileSystem, owned, record.owned);
}

/** Whether the table in `directory` is current, and names this very folder and not a copy of it. */
function usesDevice(
  { fileSystem, kernel }: OwnerFiles,
  directory: string,
  device: string,
  record: OwnerRecord,
): boolean {
  const table = ifReachable(() => readTable(unchangedFiles(fileSystem), directory, kernel));
  if (table?.kind !== 'valid') return false;
  return table.value.rows.some(({ path, ownerSequence = record.sequence }) => {
    return ownerSequence >= record.sequence && isSameFolder(fileSystem, path, device);
  });
}

/** Whether a copy of the data folder would share the device. */
export function isOutside(fileSystem: FileSystem, directory: string, device: string): boolean {
  if (!device.startsWith(`${directory}/`)) return true;
  for (let path = device; path.length > directory.length; path = parentOf(path)) {
    if (leadsElsewhere(fileSystem, path)) return true;
  }
  return false;
}

export function takeOverCommand(directory: string): string {
  return `"themis device take-over --dir ${directory}"`;
}

/** `why` is a sentence. */
export function notOwner(directory: string, why: string): ThemisError {
  return new ThemisError(
    'THEMIS_FOLDER_FOREIGN',
    `${why} To look at this folder, open it with readOnly. If it was moved here, or is to ` +
      `replace the other copy, run ${takeOverCommand(directory)}, which gives up the data that ` +
      'only the other copy has.',
  );
}
