/** Programs without our client commit checks, increments and writes, at any node. */
// real-time: gRPC clients call nodes over sockets
import { Client, credentials, type ServiceError } from '@grpc/grpc-js';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect, type Themis } from '../../../src/index.ts';
import { ErrorInfo } from '../../../src/network/rpc/generated/google/rpc/error_details.ts';
import { Status } from '../../../src/network/rpc/generated/google/rpc/status.ts';
import type { CommitOperation } from '../../../src/network/rpc/generated/themis/v1/common.ts';
import { LeaseServiceCommitRequest } from '../../../src/network/rpc/generated/themis/v1/lease.ts';
import {
  ShardingServiceCommitRequest,
  ShardingServiceCommitResponse,
} from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { must } from '../../../src/runtime/base/index.ts';
import { onSockets } from '../../worlds/nodes.ts';

const b = (text: string): Buffer => Buffer.from(text);
const put = (key: string, value: string, ttlMs = 0): CommitOperation => ({
  operation: { $case: 'put', value: { key: b(key), value: b(value), ttlMs } },
});
const del = (key: string): CommitOperation => ({ operation: { $case: 'delete', value: b(key) } });
const check = (key: string, version: number): CommitOperation => ({
  operation: { $case: 'check', value: { key: b(key), version } },
});
const add = (key: string, fields: object = {}): CommitOperation => ({
  operation: { $case: 'increment', value: { key: b(key), ttlMs: 0, ...fields } },
});
const refused = (at: number, reason: string, sums: string) => {
  return { code: 'THEMIS_COMMIT_REFUSED', at: `${at}`, reason, sums };
};

type Extras = Omit<LeaseServiceCommitRequest, 'operations' | 'lease'> & {
  readonly lease?: { readonly name: string; readonly token: number };
};
/** Resolves with the sums, or with the code and the metadata of the ErrorInfo. */
type Commit = (operations: CommitOperation[], extras?: Extras) => Promise<object>;

function commitAt(client: Client): Commit {
  return (operations, { lease, idempotencyKey } = {}) => {
    const request = { lease, operations, idempotencyKey };
    const [service, codec] = lease
      ? ['LeaseService', LeaseServiceCommitRequest]
      : ['ShardingService', ShardingServiceCommitRequest];
    const bytes = Buffer.from(codec.encode(request).finish());
    return new Promise((resolve) => {
      const path = `/themis.v1.${service}/Commit`;
      const decode = (answer: Buffer) => ShardingServiceCommitResponse.decode(answer).sums;
      client.makeUnaryRequest(
        path,
        () => bytes,
        decode,
        null,
        (error, sums) => resolve(sums ?? failureOf(error)),
      );
    });
  };
}

function failureOf(error: ServiceError | null): object {
  const [status] = error?.metadata.get('grpc-status-details-bin') ?? [];
  if (status === undefined) return { error };
  const [info] = Status.decode(status as Buffer).details;
  const { reason, metadata } = ErrorInfo.decode(must(info, 'it has an ErrorInfo').value);
  return { code: reason, ...metadata };
}

type Scene = (one: Commit, other: Commit, db: Themis, tag: string) => Promise<void>;

const scenes: Record<string, Scene> = {
  async 'operations apply in order, and a refusal writes nothing'(one, other, db, tag) {
    const [event, used, total] = [`${tag}event`, `${tag}used`, `${tag}total`];
    const meter = (id: string, by: number) => [
      check(event + id, 0),
      put(event + id, 'x', 3_600_000),
      add(total, { by }),
      add(used, { by, max: 100, ttlMs: 3_600_000 }),
    ];
    assert.equal(await one(meter('1', 60)), [60, 60]);
    assert.equal(await other(meter('1', 10)), refused(0, 'exists', '60,60'));
    assert.equal(await other(meter('2', 41)), refused(3, 'limit', '60,60'));
    assert.equal(await one([add(used, { by: -61, min: 0 })]), refused(0, 'limit', '60'));
    assert.equal(await db.getMany([`${event}2`, used, total]), [undefined, '60', '60']);
    const entry = must(await db.getEntry(`${event}1`), 'it is written');
    assert.ok(entry.expiresMs && (await db.getEntry(used))?.expiresMs);
    const undo = [check(`${event}1`, entry.version), del(`${event}1`), add(used), add(used)];
    assert.equal(await one(undo), [61, 62]);
    assert.equal(await one(undo), refused(0, 'changed', '62,62'));
    assert.equal(await one([put(event, ''), check(event, 0)]), refused(1, 'exists', ''));
    assert.equal(await one([]), []);
  },

  async 'a limit is exact among the calls of two nodes'(one, other, db, tag) {
    const keys = [...'abcdef'].map((key) => tag + key);
    const take = keys.map((key) => add(key, { max: 30 }));
    const calls = Array.from({ length: 50 }, (_, at) => (at % 2 ? one : other)(take));
    const taken = (await Promise.all(calls)).filter(Array.isArray);
    const expected = Array.from({ length: 30 }, (_, at) => keys.map(() => at + 1));
    assert.equal(
      taken.sort(([x], [y]) => x - y),
      expected,
    );
    assert.equal(
      await db.getMany(keys),
      keys.map(() => '30'),
    );
  },

  async 'a repeat returns the same sums, and writes nothing'(one, other, db, tag) {
    const sale = [
      check(`${tag}sold`, 0),
      put(`${tag}sold`, ''),
      add(`${tag}x`, { by: -3 }),
      add(`${tag}y`),
    ];
    const once = { idempotencyKey: 'sale' };
    assert.equal(await Promise.all([one(sale, once), other(sale, once)]), [
      [-3, 1],
      [-3, 1],
    ]);
    await db.increment(`${tag}x`);
    assert.equal(await other(sale, once), [-3, 1]);
    assert.equal(await other([...sale, add(`${tag}z`)], once), { code: 'THEMIS_MESSAGE_INVALID' });
    const next = { idempotencyKey: 'next' };
    assert.equal(await one(sale, next), refused(0, 'exists', '-2,1'));
    await db.del(`${tag}sold`);
    assert.equal(await one(sale, next), [-5, 2]);
    for (const at of [one, other]) assert.equal(await at([del(`${tag}x`)], once), []);
  },

  async 'a lease fences a commit, but not its repeat'(one, other, db, tag) {
    const held = await db.lease(`${tag}job`);
    const lease = { name: held.name, token: held.token };
    const count = [add(`${tag}runs`)];
    assert.equal(await one(count, { lease }), [1]);
    assert.equal(await one(count, { lease, idempotencyKey: 'run' }), [2]);
    await held.release();
    assert.equal(await other(count, { lease, idempotencyKey: 'run' }), [2]);
    for (const idempotencyKey of [undefined, 'late']) {
      assert.equal(await other(count, { lease, idempotencyKey }), { code: 'THEMIS_FENCED' });
    }
    assert.is(await db.get(`${tag}runs`), '2');
  },

  async 'a wrong request writes nothing'(one, _, db, tag) {
    const [key, text] = [`${tag}key`, `${tag}text`];
    await db.put(text, 'tea');
    const many = (length: number, operation: CommitOperation) =>
      Array.from({ length }, () => operation);
    const wrong: [string, CommitOperation[]][] = [
      ['THEMIS_MESSAGE_INVALID', [{ operation: undefined }]],
      ['THEMIS_MESSAGE_INVALID', [add('')]],
      ['THEMIS_MESSAGE_INVALID', many(1_001, add(text))],
      ['THEMIS_CONFIG_INVALID', [add(key)]],
      ['THEMIS_CONFIG_INVALID', [check(key, 7)]],
      ['THEMIS_CONFIG_INVALID', [add(text, { min: 2, max: 1 })]],
      ['THEMIS_VALUE_NOT_INTEGER', [add(text)]],
      ['THEMIS_INTEGER_OVERFLOW', many(2, add(`${tag}big`, { by: Number.MAX_SAFE_INTEGER }))],
      ['THEMIS_BATCH_TOO_LARGE', many(65_536, del(key))],
    ];
    for (const [code, operations] of wrong) {
      assert.equal(await one([put(key, ''), ...operations]), { code });
    }
    assert.is(await db.get(key), undefined);
    const long = many(600, add(`${tag}count`, { max: 0 }));
    assert.equal(await one(long), { code: 'THEMIS_COMMIT_REFUSED', at: '0', reason: 'limit' });
  },
};

for (const [name, scene] of Object.entries(scenes)) {
  test(`${name}, in one shard and in several`, () =>
    onSockets(2, async (addresses) => {
      const options = { 'grpc.enable_http_proxy': 0 };
      const clients = addresses.map((at) => new Client(at, credentials.createInsecure(), options));
      const [one, other] = clients.map(commitAt) as [Commit, Commit];
      const db = await connect(addresses, { insecure: true });
      try {
        for (const tag of ['{one}', '']) await scene(one, other, db, tag);
      } finally {
        for (const client of clients) client.close();
        await db.close();
      }
    }));
}

test.run();
