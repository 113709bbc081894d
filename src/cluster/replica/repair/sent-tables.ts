/** Links a replica's tables for a member, and reads them as one stream (table-copy.ts). */

import type { EntryName } from '../../../protocols/consensus/index.ts';
import type { RateLimit, WorkMeter } from '../../../runtime/background/index.ts';
import { harmless, ThemisError } from '../../../runtime/base/index.ts';
import {
  type Backend,
  type ComputeTarget,
  partAt,
  streamBytes,
  type TableList,
} from '../../../store/core/index.ts';
import type { LaggingMembers } from '../driver/lagging-members.ts';
import type { NodeDriver } from '../driver/node-driver.ts';
import type { OpenReplica } from '../shard/open-replica.ts';

export interface SentTablesDeps {
  readonly backend: Backend;
  readonly group: number;
  readonly setting: ComputeTarget;
  /** Shared by all copies that the node sends. */
  readonly copyRate: RateLimit;
  readonly lagging: LaggingMembers;
  readonly driver: () => NodeDriver;
  /** Null while the state cannot be read. */
  readonly replica: () => OpenReplica | null;
  /** See StateFailure. */
  readonly hasWrongRecord: () => boolean;
}

export interface SentState {
  /** Its last entry, which the log may evict meanwhile. */
  readonly name: EntryName;
  readonly bytes: number;
  readonly list?: TableList;
  /** The part that begins at `offset`. */
  read(offset: number): Promise<Uint8Array>;
  close?(): void;
}

/**
 * Resumes the member's earlier copy if it covers the entry `from` and the log continues it. Only a
 * leader begins a new one. Null if there are no tables to send.
 */
export async function openTables(to: number, from: number, deps: SentTablesDeps) {
  const { backend, group, setting, lagging, driver, replica } = deps;
  const opened = async (list: TableList | null | undefined): Promise<SentState | null> => {
    const name = list && list.index >= from ? await lagging.nameAt(list.index) : null;
    if (!list || name?.ballot !== list.ballot) return null;
    return streamOf({ ...list, hasWrongRecord: deps.hasWrongRecord() }, name, to, deps);
  };
  const resumed = await opened(await backend.compute('find-outgoing', { ...setting, to }));
  if (resumed !== null || driver().replica(group)?.role.kind !== 'leader') return resumed;
  const copyId = backend.random.stream(`copy ${group} ${to} ${backend.clock.wallMs()}`).float();
  const link = () => backend.compute('link-outgoing', { ...setting, to, copyId });
  const list = await replica()?.checkpoint.alone(link);
  if (list === null) return null;
  const linked = await opened(list);
  if (linked === null)
    throw new ThemisError('THEMIS_UNAVAILABLE', `No state with entry ${from} is open.`);
  lagging.copyBegins(to);
  return linked;
}

/**
 * While a part travels, it reads the next one, and the first of the next table: that read verifies
 * the whole table, and takes as long as several parts.
 */
function streamOf(list: TableList, name: EntryName, to: number, deps: SentTablesDeps): SentState {
  const { backend, setting, copyRate } = deps;
  const pass = backend.background.begin('copy', { rate: copyRate });
  const bytes = streamBytes(list.files);
  let started = new Map<number, Promise<Uint8Array>>();
  const start = (offset: number): Promise<Uint8Array> => {
    const query = { ...setting, to, ...partAt(list, offset) };
    const step = async (meter: WorkMeter): Promise<Uint8Array> => {
      const part = await meter.task((report) => backend.compute('read-outgoing', query, report));
      pass.spend(part.length);
      return part;
    };
    const reading = started.get(offset) ?? pass.step(step);
    reading.catch(harmless('`read` throws it when the part is due'));
    return reading;
  };
  const read = async (offset: number): Promise<Uint8Array> => {
    const { file, offset: inFile } = partAt(list, offset);
    const nextTable = offset - inFile + file.fileBytes;
    const part = await start(offset).catch(async (error: unknown) => {
      // Damage of the next table removes the whole copy, and is the cause then.
      await started.get(nextTable);
      throw error;
    });
    const next = new Set([offset + part.length, nextTable].filter((one) => one < bytes));
    started = new Map([...next].map((one) => [one, start(one)]));
    pass.progress = offset / bytes;
    return part;
  };
  return { name, bytes, list, read, close: () => pass.end() };
}
