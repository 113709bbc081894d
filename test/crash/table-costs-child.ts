/** Runs the operations of table-costs.ts, each after a file call that marks it in the trace. */
import { existsSync, readFileSync } from 'node:fs';
import { open } from '../../src/index.ts';
import { must } from '../../src/runtime/base/index.ts';
import { nodeFileSystem } from '../../src/runtime/io/index.ts';
import { levelStores } from '../../src/storage/state/index.ts';
import { toStoredKey } from '../../src/storage/state/records/state-key.ts';
import { linkedPaths, tableDeps } from '../../src/storage/tables/index.ts';
import { type AuditPosition, auditStep } from '../../src/store/core/state-files/audit-step.ts';
import { pruneAll, takeSnapshot } from '../../src/store/core/state-files/snapshot-tasks.ts';
import { keyAt } from './large-state.ts';
import type { Operation } from './table-costs.ts';

const [directory = '', records] = process.argv.slice(2);
const statePath = `${directory}/state`;
const fileSystem = nodeFileSystem();
const deps = { ...tableDeps(fileSystem, undefined), stores: levelStores(fileSystem) };
const [snapshot] = linkedPaths(fileSystem, directory);
const description = readFileSync(`${snapshot}/description`);
const identity = { clusterId: description.subarray(16, 32), nodeId: description.subarray(32, 48) };
const target = { directory, statePath, identity };

async function measure(operation: Operation, times: number, run: (turn: number) => unknown) {
  existsSync(`/mark/${operation}/${times}`);
  for (let turn = 0; turn < times; turn++) await run(turn);
  existsSync('/mark/other/1');
}

const opened: { close(): Promise<void> }[] = [];
await measure('open', 1, async () => opened.push(await open(directory)));
await opened[0]?.close();
// A close does not wait for the gauge that measures the folder, whose calls would count below.
while (process.getActiveResourcesInfo().some((kind) => kind.startsWith('FSReq'))) {
  await new Promise(setImmediate);
}

// The rest runs below the public API, where no audit reads in the background.
const store = await deps.stores.open(statePath);
// Their calls would count for whichever operation they meet.
store.tables?.holdCompactions();
await measure('get', 100, async (turn) => {
  const key = keyAt(Math.floor((Number(records) * ((turn * 37) % 100)) / 100));
  must(await store.get(toStoredKey(Buffer.from(key))), key);
});

let position: AuditPosition | null = null;
const step = (): void => {
  position = must(auditStep({ ...target, position }, deps).position, 'the pass goes on');
};
fileSystem.removeTree(`${statePath}/AUDIT`);
await measure('audit plan', 1, step);
await measure('audit step', 3, step);

const replaceSnapshot = async (): Promise<void> => {
  await takeSnapshot({ ...target, wallMs: 0, kind: 'links' }, deps);
  pruneAll({ ...target, kind: 'links', kept: 1 }, deps);
};
await replaceSnapshot();
await measure('snapshot', 1, replaceSnapshot);
await store.close();
