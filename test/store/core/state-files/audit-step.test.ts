/** The audit follows one plan through a pass, while the state's tables change or get lost. */
import { readFileSync, rmSync, truncateSync } from 'node:fs';
import { basename } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { must } from '../../../../src/runtime/base/index.ts';
import { nodeFileSystem, SystemError } from '../../../../src/runtime/io/index.ts';
import { levelStores } from '../../../../src/storage/state/index.ts';
import { linkedPaths, tableDeps } from '../../../../src/storage/tables/index.ts';
import { type AuditFinding, auditStep } from '../../../../src/store/core/state-files/audit-step.ts';
import { pruneAll, takeSnapshot } from '../../../../src/store/core/state-files/snapshot-tasks.ts';
import { copyOf } from '../../../crash/large-state.ts';
import { manyTables } from '../../../crash/table-costs.ts';
import { tableBytesOf, tablesOf } from '../../../fixtures/table-damage.ts';

const fileSystem = nodeFileSystem();
const deps = { ...tableDeps(fileSystem, undefined), stores: levelStores(fileSystem) };
const sound = deps.tableFiles === null ? null : await manyTables(400);

function targetOf(directory: string) {
  const description = readFileSync(`${linkedPaths(fileSystem, directory)[0]}/description`);
  const identity = {
    clusterId: description.subarray(16, 32),
    nodeId: description.subarray(32, 48),
  };
  return { directory, identity, statePath: `${directory}/state` };
}
type Target = ReturnType<typeof targetOf>;

/** The findings of a pass, in which `change` comes after the first step. */
function testPass(
  title: string,
  change: (target: Target, oldest: string) => unknown,
  check: (findings: AuditFinding[], oldest: string) => void,
): void {
  test(title, async () => {
    if (sound === null) return console.log(`skip: ${title}: needs the addon`);
    const target = targetOf(copyOf(sound));
    rmSync(`${target.statePath}/AUDIT`, { force: true });
    const oldest = must(tablesOf(target.statePath)[0], 'a table');
    let done = auditStep({ ...target, position: null }, deps);
    await change(target, oldest);
    const findings: AuditFinding[] = [];
    while (done.position !== null) {
      done = auditStep({ ...target, position: done.position }, deps);
      findings.push(...done.findings);
    }
    assert.is(done.leftBytes, 0);
    check(findings, basename(oldest));
  });
}

const damages = {
  deleted: rmSync,
  cut: (path: string) => truncateSync(path, tableBytesOf(readFileSync(path)) >> 1),
};
for (const [what, damage] of Object.entries(damages)) {
  testPass(
    `a table that is ${what} during a pass is named in it`,
    (_, oldest) => damage(oldest),
    (findings, oldest) => {
      const isFound = findings.some((one) => one.kind === 'state' && one.table === oldest);
      assert.ok(isFound, JSON.stringify(findings));
    },
  );
}

testPass(
  'a snapshot that was replaced during a pass is no damage',
  async (target) => {
    await takeSnapshot({ ...target, wallMs: 0, kind: 'links' }, deps);
    pruneAll({ ...target, kind: 'links', kept: 1 }, deps);
  },
  (findings) => assert.equal(findings, []),
);

test('a table that the disk cannot read is not called damaged', () => {
  if (sound === null) return console.log('skip: an unreadable table: needs the addon');
  const target = targetOf(copyOf(sound));
  rmSync(`${target.statePath}/AUDIT`, { force: true });
  const failing = Object.create(fileSystem, {
    open: {
      value: (...[path, options]: Parameters<typeof fileSystem.open>) => {
        const file = fileSystem.open(path, options);
        if (!path.endsWith('.ldb')) return file;
        file.read = () => {
          throw new SystemError('EIO', 'read', path);
        };
        return file;
      },
    },
  });
  const { findings } = auditStep({ ...target, position: null }, { ...deps, fileSystem: failing });
  const faults = findings.flatMap((one) => (one.kind === 'state' ? one.fault : []));
  assert.equal([...new Set(faults)], ['unreadable']);
});

test.run();
