/** The application's own prom-client registry and OpenTelemetry tracer. */
import { ProxyTracerProvider, type Span, type Tracer, trace } from '@opentelemetry/api';
import { collectDefaultMetrics, Gauge, Registry } from 'prom-client';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { open, Themis } from '../../../src/api/database/index.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';

const small = { segmentBytes: 1 << 20 };

test('stores share a registry with the default metrics, and leave it at their close', async () => {
  const registry = new Registry();
  collectDefaultMetrics({ register: registry });
  const own = registry.getMetricsAsArray().length;
  const a = await open(temporaryFolder(), { ...small, registry });
  const b = await open(`${temporaryFolder()}/<b>"\n`, { ...small, registry });
  await a.put('k', 'v');
  registry.resetMetrics();
  const writes = async () => (await registry.metrics()).match(/^themis_calls_total.*write.*/gm);
  const ofB = `themis_calls_total{kind="write",store=${JSON.stringify(b.location)}} 0`;
  assert.equal(await writes(), [`themis_calls_total{kind="write",store="${a.location}"} 1`, ofB]);
  await a.close();
  assert.equal(await writes(), [ofB]);
  Reflect.set(registry, '_contentType', Registry.OPENMETRICS_CONTENT_TYPE);
  assert.equal(await writes(), [ofB]);
  await b.close();
  assert.is(registry.getMetricsAsArray().length, own);
});

test('a name that is taken refuses the open, which leaves nothing behind', async () => {
  const [folder, registry] = [temporaryFolder(), new Registry()];
  new Gauge({ name: 'themis_data_bytes', help: 'Taken.', registers: [registry] });
  assert.is(await open(folder, { ...small, registry }).catch(codeOf), 'THEMIS_CONFIG_INVALID');
  assert.is(registry.getMetricsAsArray().length, 1);
  await (await open(folder)).close();
});

/**
 * Registers a tracer that lists the spans that have ended. As with another copy of the API, tracers
 * from before do not reach it.
 */
function recordSpans(): string[] {
  const ended: string[] = [];
  const idle = new ProxyTracerProvider().getTracer('idle');
  const startSpan: Tracer['startSpan'] = (name, options) => {
    const words = [name, options?.attributes?.['db.system.name']];
    const setAttribute = (_: string, value: string) => words.push(value);
    const end = () => ended.push(words.join(' '));
    return Object.assign(idle.startSpan(name), { setAttribute, end });
  };
  const startActiveSpan = (name: string, options: object, work: (span: Span) => unknown) => {
    return work(startSpan(name, options));
  };
  trace.disable();
  trace.setGlobalTracerProvider({ getTracer: () => ({ startSpan, startActiveSpan }) as Tracer });
  return ended;
}

test('with tracing each call is one span, without it none', async () => {
  const traced = await open(temporaryFolder(), { ...small, tracing: true });
  const plain = await open(temporaryFolder(), small);
  const ended = recordSpans();
  for (const db of [plain, traced]) {
    await db.put('a', '1');
    await db.sublevel('s').get('a');
    await db.put('a', '2', { ifAbsent: true }).catch(codeOf);
    await db.transaction(async (tx) => tx.put('b', (await tx.get('a')) ?? ''));
    await db.keys().all();
    await db.close();
  }
  const calls = ['put themis', 'get themis', 'put themis THEMIS_VERSION_CONFLICT'];
  assert.equal(
    ended,
    [...calls, 'transaction themis', 'iterator themis'].map((one) => `themis.${one}`),
  );
  assert.not.ok(Object.hasOwn(plain, 'put'));
});

test('a call has one span and its error, at whichever level', async () => {
  const db = await open(temporaryFolder(), { ...small, tracing: true });
  const ended = recordSpans();
  const json = { valueEncoding: 'json' };
  const outer = () => db.sublevel('a', { ttlMs: 60_000 });
  const asSub = (level: object) => level as ReturnType<typeof outer>;
  const nested = () => asSub(outer().sublevel('b'));
  const kept = nested();
  for (const level of [() => asSub(db), () => kept, nested]) {
    await level().put('k', 'no JSON');
    await level().update('k', (value) => value);
    await level().getEntry('k');
    await level().get('k', json).catch(codeOf);
    await level().iterator(json).all().catch(codeOf);
    await level().values(json).next().catch(codeOf);
    await level().keys({ signal: AbortSignal.abort() }).all().catch(codeOf);
    for await (const _ of level().keys()) break;
    assert.equal(ended.splice(0), [
      'themis.put themis',
      'themis.update themis',
      'themis.getEntry themis',
      'themis.get themis LEVEL_DECODE_ERROR',
      'themis.iterator themis LEVEL_DECODE_ERROR',
      'themis.iterator themis LEVEL_DECODE_ERROR',
      'themis.iterator themis LEVEL_ABORTED',
      'themis.iterator themis',
    ]);
  }
  await db.close();
  assert.equal(ended, []);
});

test('calls and sublevels from before the open have spans, as chained batches do', async () => {
  const ended = recordSpans();
  await using db = new Themis(temporaryFolder(), { ...small, tracing: true });
  const level = db.sublevel('s');
  await Promise.all([db.put('a', '1'), level.increment('n')]);
  await level.get('n');
  await db.batch().del('a').write();
  const names = ['batch', 'get', 'increment', 'put'];
  assert.equal(
    ended.sort(),
    names.map((name) => `themis.${name} themis`),
  );
});

test.run();
