/** Every kind of reserved key: a node refuses junk, or the readers of the record can take it. */
import { randomUUID } from 'node:crypto';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { recordKeyOf as requestKeyOf } from '../../../../src/api/server/idempotent-write.ts';
import { checkClientTargets } from '../../../../src/network/session/access/client-writes.ts';
import { operationTargets } from '../../../../src/network/session/calls/arguments.ts';
import { fenceKeyOf, fenceWrite, recordKeyOf } from '../../../../src/protocols/leases/index.ts';
import { LeaseQueue } from '../../../../src/protocols/leases/lease-queue.ts';
import { decodeRecord, newRecord } from '../../../../src/protocols/saga/saga-record.ts';
import { statusOf } from '../../../../src/protocols/saga/saga-status.ts';
import { receiptKey } from '../../../../src/protocols/transaction/index.ts';
import { codeOf, isBytes, latin1 } from '../../../../src/runtime/base/index.ts';
import { limits } from '../../../../src/runtime/config/index.ts';
import * as reservedKeys from '../../../../src/storage/state/records/reserved-keys.ts';
import { floorAbove } from '../../../../src/storage/state/records/version-floor.ts';
import {
  haveSameCommands,
  originPoint,
} from '../../../../src/store/backup/archive/log-checksums.ts';
import { lineageKey, lineageOf, lineageWrite } from '../../../../src/store/backup/lineage.ts';
import {
  decodeRestore,
  restoreFenceKey,
  restoreKey,
  restoreText,
} from '../../../../src/store/contract/restore-record.ts';
import type { WriteOperation } from '../../../../src/store/writes/index.ts';

const reserved = (name: string) =>
  Buffer.concat([reservedKeys.reservedKeysStart, Buffer.from(name)]);
const json = (value: unknown) => Buffer.from(JSON.stringify(value));
const put = (key: Uint8Array, value: Uint8Array) => ({ type: 'put', key, value }) as const;

function isAccepted(...operations: WriteOperation[]): boolean {
  try {
    checkClientTargets(operationTargets(operations));
    return true;
  } catch (error) {
    assert.is(codeOf(error), 'THEMIS_PERMISSION_DENIED');
    return false;
  }
}

interface Kind {
  readonly key: Uint8Array;
  readonly value: Uint8Array;
  readonly beside?: WriteOperation;
  readonly isPermanent?: true;
  /** For JSON: uses the record as its readers do, and throws where they would. */
  readonly read?: (value: Buffer) => unknown;
}

const saga = newRecord({ id: 'a', name: 'n', input: 1, steps: ['s'], runner: 'r', begunMs: 1 });
const readSaga = (value: Buffer) => new Date(statusOf(decodeRecord(value)).begunMs).toISOString();
const held = { id: 'a', token: 7, holder: 'h', ttlMs: 100, leftMs: 50.5 };
const restore = put(restoreKey, json({ source: 'b', startedMs: 1, fences: [0, -1] }));
const restoreFence = put(restoreFenceKey(0), Buffer.from(randomUUID()));
const point = originPoint(3);
const stores = [{ id: 'ab', position: [0, 17], runs: [null, 'AAAA'] }];

const kinds: Record<string, Kind> = {
  'an open saga': { key: reserved('saga/open/{a}'), value: json(saga), read: readSaga },
  'an ended saga': { key: reserved('saga/ended/{a}'), value: json(saga), read: readSaga },
  'a saga of a sublevel': {
    key: Buffer.concat([Buffer.from('!a!!b!'), reserved('saga/open/{a}')]),
    value: json(saga),
    read: readSaga,
  },
  'the fence of a lease': {
    key: fenceKeyOf('a'),
    value: fenceWrite({ name: 'a', token: 7 }).value,
  },
  'a lease': {
    key: recordKeyOf('a'),
    value: json({
      arbiter: 'x',
      monotonicMs: 1,
      wallMs: 1,
      held,
      waiters: [{ id: 'b', leftMs: 9 }],
    }),
    read: (value) => {
      const queue = new LeaseQueue(JSON.parse(`${value}`), 0);
      queue.decide([{ request: { kind: 'renew', name: 'a', token: 7 }, waitedMs: 0 }], null);
      // The arbiter sets a timer to this, and any other delay would end its process.
      const delayMs = queue.nextExpiryMs;
      assert.ok(delayMs <= limits.leaseTtlMsMax || delayMs === Number.POSITIVE_INFINITY);
    },
  },
  'an idempotent write': { key: requestKeyOf(Buffer.from('k'), 'i'), value: Buffer.alloc(32, 10) },
  'an idempotent commit': {
    key: requestKeyOf(Buffer.from('k'), 'i'),
    value: Buffer.from('commit ab= 1,-2'),
  },
  'a restore': {
    ...restore,
    read: (value) => {
      const record = decodeRestore(value);
      return [record && restoreText(record), (record?.fences ?? []).map(restoreFenceKey)];
    },
  },
  'the fence of a restore': restoreFence,
  'the gate of a restore': { key: restoreFenceKey(-1), value: Buffer.of(), beside: restore },
  'the version floor': {
    key: reservedKeys.versionFloorKey,
    value: floorAbove(undefined, { record: undefined, splits: true }, Date.UTC(2027, 0)),
    beside: restoreFence,
    isPermanent: true,
  },
  'an import': {
    key: reserved('local/import'),
    value: json({ lines: 1, digest: 'ab' }),
    read: (value) => `${JSON.parse(`${value}`).lines}`,
  },
  'a lineage': {
    key: lineageKey,
    value: json({ stores, loss: 'cd', isComplete: true }),
    isPermanent: true,
    read: (record) => lineageWrite(lineageOf(null, { record, floor: null, discards: [] })),
  },
  'a history': {
    key: reserved('write-history/ab-cd/1'),
    value: json({ segment: 1, points: [point], hadBase: true }),
    isPermanent: true,
    read: (value) => [...JSON.parse(`${value}`).points].map((one) => haveSameCommands(one, one)),
  },
  'a branch': {
    key: reserved('write-history/ab/branch'),
    value: json({
      branch: 'main',
      replaces: { main: 'ab' },
      timeMs: 1,
      points: [{ group: 1, history: point }],
    }),
    isPermanent: true,
    read: (value) => {
      const { branch, timeMs, points } = JSON.parse(`${value}`);
      assert.match(branch, /^\w+$/);
      for (const { history } of points ?? []) haveSameCommands(history, history);
      return new Date(timeMs ?? 0).toISOString();
    },
  },
};

const junkFields: unknown[] = [
  undefined,
  null,
  '../x',
  -1,
  1e300,
  {},
  { toString: 1 },
  [null],
  [{}],
];

/** The JSON with one field or item replaced by junk, in every way. */
function* spoiled(value: unknown): Generator<unknown> {
  if (typeof value !== 'object' || value === null) return;
  for (const [name, field] of Object.entries(value)) {
    for (const junk of [...junkFields, ...spoiled(field)]) {
      yield Object.assign(structuredClone(value), { [name]: junk });
    }
  }
}

for (const [name, { key, value, beside, isPermanent, read }] of Object.entries(kinds)) {
  test(`${name}: a client writes its true form, and no junk`, () => {
    const others = beside === undefined ? [] : [beside];
    assert.ok(isAccepted(put(key, value), ...others));
    assert.is(isAccepted(put(key, value)), beside === undefined);
    assert.is(isAccepted({ type: 'del', key }), !isPermanent);
    assert.is(isAccepted({ ...put(key, value), expiresMs: 1 }, ...others), !isPermanent);
    for (const junk of [Buffer.of(1), Buffer.alloc(40, 0xff), ...[{}, [], 'a b'].map(json)]) {
      assert.not(isAccepted(put(key, junk), ...others), `${junk}`);
    }
    if (read === undefined) return;
    for (const record of [...spoiled(JSON.parse(`${value}`))].map(json)) {
      if (isAccepted(put(key, record)))
        assert.not.throws(() => read(record), undefined, `${record}`);
    }
  });
}

test('no other reserved key is written or deleted, whatever its value', () => {
  const named = Object.values(reservedKeys).flatMap((one) => {
    return (isBytes(one) ? [one] : Object.values(one)).filter(isBytes).map(latin1);
  });
  const locals = ['owner/a', 'naming/a', 'omissions', 'restore/-x'].map((one) => `local/${one}`);
  const others = [...locals, 'write-history/waiting', 'write-history/ab/1/2', 'lease/x{a}a'];
  const keys = named.flatMap((one) => [one, `${one}x`]).map((one) => Buffer.from(one, 'latin1'));
  assert.ok(keys.length > 30);
  for (const key of [...keys, ...others.map(reserved), receiptKey('a')]) {
    if (key.length === 0 || Buffer.compare(key, reservedKeys.versionFloorKey) === 0) continue;
    const isReceipt = Buffer.compare(key, receiptKey('a')) === 0;
    assert.is(isAccepted({ type: 'del', key }), isReceipt, latin1(key));
    for (const { value } of Object.values(kinds)) {
      assert.not(isAccepted(put(key, value), restore, restoreFence), latin1(key));
    }
  }
});

test.run();
