/**
 * Lets states in memory be copied as tables. They are written in LevelDB's format to the simulated
 * disk, so that the copy verifies real checksums, and a power cut tears real files.
 */

import { bufferOf, keyAfter } from '../../../src/runtime/base/index.ts';
import { type FileSystem, withFile, writeSmallFile } from '../../../src/runtime/io/index.ts';
import type { Kernel } from '../../../src/runtime/kernel/index.ts';
import { holdsKey, metaKey } from '../../../src/storage/state/index.ts';
import { toUserKey, userKeysEnd } from '../../../src/storage/state/records/state-key.ts';
import { encodeCurrent, isCurrent } from '../../../src/storage/state/records/state-record.ts';
import {
  linkedCorrupt,
  linkedTables,
  type NamedTable,
  repairTable,
  tableName,
} from '../../../src/storage/tables/index.ts';
import { blockEntries, dataBlocks } from '../../../src/storage/tables/leveldb-table.ts';
import type { RepairableStores } from '../../../src/store/core/backend/backend-memory.ts';
import type { MemoryStores } from '../../doubles/index.ts';
import { filesOf, type Table } from '../../storage/tables/leveldb-folder-bytes.ts';

const entriesPerTable = 6;

/** Adds the tasks of tables to `stores`, for the process that has this `fileSystem`. */
export function withTables(
  stores: MemoryStores,
  fileSystem: FileSystem,
  kernel: Kernel,
): RepairableStores {
  const noLoss = () => ({ tables: [], ranges: [] });
  const decoded = (bytes: Uint8Array) => Buffer.from(bufferOf(bytes).toString(), 'hex');
  const entriesIn = (folder: string, table: NamedTable) => {
    return withFile(fileSystem, `${folder}/${tableName(table)}`, { access: 'read' }, (file) => {
      return (dataBlocks(file, kernel, table) ?? [])
        .flatMap((block) => blockEntries(file, kernel, block) ?? [])
        .map(({ key, value }) => ({ key: decoded(key), value: decoded(value) }));
    });
  };
  /** A snapshot may lack whole tables. */
  const salvageSnapshot = (from: string, to: string) => {
    const all = linkedTables(from, { fileSystem, kernel });
    const deps = { fileSystem, kernel, tableFiles: null };
    const lost = all.filter((table) => repairTable(from, table, deps) === 'damaged');
    stores.fill(
      to,
      all.flatMap((table) => (lost.includes(table) ? [] : entriesIn(from, table))),
    );
    const doubt = { hidesOlder: false, newestVersion: Number.POSITIVE_INFINITY };
    const ranges = lost.map(({ first, last }) => ({
      first: decoded(first),
      last: decoded(last),
      ...doubt,
    }));
    return { tables: lost.map(tableName), ranges };
  };
  const tables: RepairableStores['tables'] = {
    link: async (path, folder) => {
      const entries = stores.entries(path);
      for (const [name, bytes] of filesOf(tablesOf(entries))) {
        writeSmallFile(fileSystem, `${folder}/${name}`, bytes);
      }
      const meta = entries.find(([key]) => bufferOf(key).equals(metaKey));
      return meta === undefined ? null : Buffer.from(meta[1]);
    },
    restore: (snapshot, path) => {
      const entries = snapshot.tables.flatMap((table) => {
        const name = tableName(table);
        const finding = repairTable(snapshot.path, table, { fileSystem, kernel, tableFiles: null });
        if (finding === 'damaged') throw linkedCorrupt(snapshot.path, name);
        return entriesIn(snapshot.path, table);
      });
      stores.fill(path, entries);
    },
    wrongRecords: (folder, table) => {
      const current = entriesIn(folder, table).filter(({ key }) => key.compare(userKeysEnd) < 0);
      return current.filter(({ key, value }) => !isCurrent(kernel, toUserKey(key), value)).length;
    },
    salvage: (from, to) => {
      if (from.endsWith('.linked')) return salvageSnapshot(from, to);
      const block = stores.lostBlock(from);
      if (block === null) return noLoss();
      const range = { ...block, hidesOlder: true, newestVersion: Number.POSITIVE_INFINITY };
      const older = (key: Uint8Array) => {
        return { key, value: encodeCurrent(kernel, key, 1, Buffer.from('older'), 0) };
      };
      // In turn: the block did not have the key, had its only value, or hid older values.
      const left = stores.entries(from).flatMap(([key, value], at) => {
        if (!holdsKey(range, key) || at % 3 === 0) return [{ key, value }];
        const hidden = [key, keyAfter(key)].filter((one) => holdsKey(range, one));
        return at % 3 === 1 ? [] : hidden.map(older);
      });
      stores.fill(to, left);
      return { tables: ['000002.ldb'], ranges: [range] };
    },
    verify: noLoss,
  };
  return Object.assign(stores, { tables });
}

function tablesOf(entries: readonly [Uint8Array, Uint8Array][]): Table[] {
  const writes = entries.map(([key, value]) => {
    return {
      key: bufferOf(key).toString('hex'),
      sequence: 1,
      value: bufferOf(value).toString('hex'),
    };
  });
  return Array.from({ length: Math.ceil(writes.length / entriesPerTable) }, (_, at) => {
    const own = writes.slice(at * entriesPerTable, (at + 1) * entriesPerTable);
    return { level: 1, number: at + 2, writes: own };
  });
}
