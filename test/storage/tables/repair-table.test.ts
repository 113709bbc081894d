/** The repair table is complete, and keeps its invariants for every combination of conditions. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import {
  allSound,
  decideRepair,
  fileConditions,
  matchesRepairRow,
  peerConditions,
  type RepairInputs,
  repairRows,
} from '../../../src/storage/tables/repair-table.ts';

const all: RepairInputs[] = fileConditions.flatMap((state) =>
  fileConditions.flatMap((snapshot) =>
    fileConditions.flatMap((parity) =>
      fileConditions.flatMap((log) =>
        peerConditions.map((peers) => ({ state, snapshot, parity, log, peers })),
      ),
    ),
  ),
);

test('every combination matches exactly one row, and every row matches one', () => {
  assert.is(all.length, 1280);
  for (const inputs of all) {
    assert.is(
      repairRows.filter((row) => matchesRepairRow(row, inputs)).length,
      1,
      JSON.stringify(inputs),
    );
  }
  for (const row of repairRows) assert.ok(all.some((inputs) => matchesRepairRow(row, inputs)));
});

test('the invariants hold for every combination', () => {
  for (const inputs of all) {
    const { action, verdict, mayTrim, mayDiscard } = decideRepair(inputs);
    const { state, snapshot, parity, log, peers } = inputs;
    const faults = [state, snapshot, parity, log].filter((condition) => condition !== 'sound');
    const holds = (isTrue: boolean, rule: string) =>
      assert.ok(isTrue, `${rule}: ${JSON.stringify(inputs)}`);
    holds((verdict === 'healthy') === (faults.length === 0), 'only sound files are healthy');
    holds(faults.length > 1 || verdict !== 'failed', 'a single fault is repaired');
    holds(mayTrim === (state === 'sound'), 'sources are trimmed only for a sound state');
    holds(!mayDiscard || !faults.includes('unreadable'), 'a read error discards nothing');
    holds(!mayDiscard || action === 'salvage', 'files are discarded last');
    holds(state !== 'sound' || faults.length === 0 || action === 'protect', 'redundancy returns');
    const hasTables = snapshot === 'sound' || (snapshot !== 'missing' && parity === 'sound');
    const hasSource = hasTables && log === 'sound';
    holds(state === 'sound' || hasSource === (action === 'rebuild'), 'a rebuild has every write');
    const needsPeer = state !== 'sound' && !hasSource;
    const hasPeer = peers === 'sound' || peers === 'busy';
    holds((needsPeer && !hasPeer) === (verdict === 'failed'), 'health reports a loss');
    holds((needsPeer && peers === 'sound') === (action === 'fetch'), 'local sources come first');
    const mayBeEnded = peers !== 'damaged' && peers !== 'none';
    holds(action !== 'salvage' || !mayBeEnded, 'a loss is announced when no peer can end it');
    holds(!mayDiscard || peers === 'damaged' || peers === 'none', 'no peer has a discarded key');
  }
});

test('one more fault never improves the verdict', () => {
  const rank = (inputs: RepairInputs) =>
    ['healthy', 'degraded', 'failed'].indexOf(decideRepair(inputs).verdict);
  for (const inputs of all) {
    for (const part of [...Object.keys(allSound), 'peers'])
      assert.ok(rank({ ...inputs, [part]: 'sound' }) <= rank(inputs));
  }
});

test.run();
