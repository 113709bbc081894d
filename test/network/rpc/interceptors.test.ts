/** What a server counts and reports of its calls. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import type { CallFailure } from '../../../src/network/frames/index.ts';
import {
  ServerReflectionDefinition,
  ServerReflectionRequest,
  ServerReflectionResponse,
} from '../../../src/network/rpc/generated/grpc/reflection/v1/reflection.ts';
import { ShardingServiceDefinition } from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import {
  callMetrics,
  failureLog,
  reflectionService,
  shardingService,
} from '../../../src/network/rpc/index.ts';
import { ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { MetricsArena } from '../../../src/runtime/telemetry/index.ts';
import { ManualClock } from '../../doubles/index.ts';
import { mapHandlers, startFixture } from './rpc-fixture.ts';

const { methods } = ShardingServiceDefinition;
const timeoutMs = 10_000;

test('calls are counted by method and code, and timed', async () => {
  const arena = new MetricsArena();
  const metrics = callMetrics(arena, shardingService(mapHandlers()));
  const { channel, close } = await startFixture({ interceptors: [metrics] });
  const peer = await channel();
  const get = { key: Buffer.from('a'), maxStalenessMs: 0 };
  for (let i = 0; i < 3; i++) {
    await peer.call(ShardingServiceDefinition, methods.get, get, { timeoutMs });
  }
  const { series } = arena.read('grpc_server_handled_total');
  const counted = series.filter(({ value }) => value > 0);
  const labels = {
    grpc_type: 'unary',
    grpc_service: 'themis.v1.ShardingService',
    grpc_method: 'Get',
    grpc_code: 'OK',
  };
  assert.equal(
    counted.map(({ value, labels: own }) => [value, own]),
    [[3, labels]],
  );
  const timed = arena.read('grpc_server_handling_seconds').series;
  const observed = timed.flatMap(({ counts }) => counts).reduce((sum, count) => sum + count, 0);
  assert.is(observed, 3);
  assert.ok(series.some(({ labels: { grpc_code } }) => grpc_code === 'DeadlineExceeded'));
  await close();
});

test('failures of the server are reported, a few in a second', async () => {
  const clock = new ManualClock();
  const reports: CallFailure[] = [];
  const log = failureLog(clock, (failure) => reports.push(failure));
  let error = new ThemisError('THEMIS_LOG_CORRUPT', 'damaged');
  const { channel, close } = await startFixture({
    interceptors: [log],
    handlers: { get: () => Promise.reject(error) },
  });
  const peer = await channel();
  const traceparent = '00-0af7651916cd43dd8448eb211c80319c-b7ad6b7169203331-01';
  const fail = async (times: number): Promise<void> => {
    const get = { key: Buffer.from('a'), maxStalenessMs: 0 };
    const options = { timeoutMs, traceparent };
    for (let i = 0; i < times; i++) {
      await peer.call(ShardingServiceDefinition, methods.get, get, options).then(
        () => assert.unreachable(),
        (caught) => assert.is(caught.code, error.code),
      );
    }
  };
  await fail(limits.rpcFailuresReportedMax + 5);
  assert.is(reports.length, limits.rpcFailuresReportedMax);
  assert.is(reports[0]?.traceparent, traceparent);
  assert.is(reports[0]?.code, 'THEMIS_LOG_CORRUPT');
  clock.advance(1000);
  await fail(1);
  assert.is(reports.at(-1)?.skipped, 5);
  error = new ThemisError('THEMIS_NOT_LEADER', 'ask another node');
  const before = reports.length;
  await fail(1);
  assert.is(reports.length, before, 'clients deal with that by themselves');
  error = new ThemisError('THEMIS_UNAUTHENTICATED', 'revoked');
  await fail(3);
  assert.is(reports.length, before + 1, 'the same refusal is reported once');
  clock.advance(limits.rpcRefusalReportMs);
  await fail(1);
  assert.is(reports.at(-1)?.skipped, 2);
  await close();
});

test('reflection lists the services, and has the definition of each', async () => {
  const own = shardingService(mapHandlers());
  const { channel, close } = await startFixture({ methods: reflectionService(own) });
  const { serverReflectionInfo } = ServerReflectionDefinition.methods;
  let port = (await channel()).openStream(ServerReflectionDefinition, serverReflectionInfo);
  const ask = (
    messageRequest: ServerReflectionRequest['messageRequest'],
  ): Promise<ServerReflectionResponse['messageResponse']> => {
    return new Promise((resolve, reject) => {
      port.listener = {
        received: (bytes) => resolve(ServerReflectionResponse.decode(bytes).messageResponse),
        drained: () => undefined,
        ended: reject,
      };
      port.send(ServerReflectionRequest.encode({ host: '', messageRequest }).finish());
    });
  };
  const list = await ask({ $case: 'listServices', value: '' });
  assert.is(list?.$case, 'listServicesResponse');
  const names = [
    'grpc.reflection.v1.ServerReflection',
    'grpc.reflection.v1alpha.ServerReflection',
    'themis.v1.ShardingService',
  ];
  const found = list?.$case === 'listServicesResponse' ? list.value.service : [];
  assert.equal(
    found.map(({ name }) => name),
    names,
  );
  const inner = [
    'ShardingService.Put',
    'PutRequest',
    'PutRequest.key',
    'Node.State',
    'Node.STATE_JOINING',
  ];
  for (const symbol of [...names, ...inner.map((name) => `themis.v1.${name}`)]) {
    const file = await ask({ $case: 'fileContainingSymbol', value: symbol });
    assert.is(file?.$case, 'fileDescriptorResponse', symbol);
  }
  const file = await ask({ $case: 'fileByFilename', value: 'themis/v1/sharding.proto' });
  const protos = file?.$case === 'fileDescriptorResponse' ? file.value.fileDescriptorProto : [];
  // A descriptor begins with the tag, the length and the text of its name.
  assert.equal(
    protos.map((bytes) => bytes.toString('utf8', 2, 2 + bytes.readUInt8(1))),
    ['themis/v1/sharding.proto', 'themis/v1/common.proto'],
  );
  const numbers = await ask({ $case: 'allExtensionNumbersOfType', value: 'themis.v1.PutRequest' });
  assert.equal(numbers?.value, { baseTypeName: 'themis.v1.PutRequest', extensionNumber: [] });
  const none = await ask({ $case: 'fileContainingSymbol', value: 'themis.v1.Nothing' });
  assert.is(none?.$case, 'errorResponse');
  port.end();
  const older = { fullName: 'grpc.reflection.v1alpha.ServerReflection' };
  port = (await channel()).openStream(older, serverReflectionInfo);
  assert.equal(await ask({ $case: 'listServices', value: '' }), list);
  port.end();
  await close();
});

test.run();
