/** Endpoints that change, vanish and come back, in virtual time. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { Discovery, lookUp } from '../../../src/network/discovery/discovery.ts';
import { codeOf } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { seededRandom } from '../../../src/runtime/io/index.ts';
import { BusyLoop } from '../resilience/busy-loop.ts';
import { VirtualTime } from '../resilience/virtual-time.ts';

type Answer = readonly string[] | 'fails' | 'hangs';

class World {
  readonly time = new VirtualTime();
  readonly found: string[] = [];
  answer: Answer;
  lookups = 0;
  /** Ends the watch. */
  change: () => void = () => undefined;
  readonly discovery: Discovery;

  constructor(answer: Answer, isWatched = false) {
    this.answer = answer;
    const resolver = { resolve: () => this.#resolve() };
    const changed = (): Promise<void> =>
      new Promise((resolve) => {
        this.change = resolve;
      });
    this.discovery = new Discovery({
      resolver: isWatched ? { ...resolver, changed } : resolver,
      timers: this.time.timers,
      random: seededRandom(1).stream('discovery'),
      found: (endpoints) => this.found.push(endpoints.map(({ address }) => address).join()),
    });
  }

  async #resolve() {
    this.lookups++;
    if (this.answer === 'hangs') await new Promise(() => undefined);
    if (typeof this.answer === 'string') throw new Error('no answer');
    return this.answer.map((address) => ({ address, zone: null }));
  }
}

test('a start without endpoints fails, and leaves nothing running', async () => {
  for (const answer of ['fails', 'hangs', []] as const) {
    const world = new World(answer);
    const code = await world.time.until(world.discovery.start().then(() => 'started', codeOf));
    assert.is(code, answer === 'fails' ? undefined : 'THEMIS_UNAVAILABLE');
    assert.is(world.time.clock.nextAlarmMs(), null);
  }
});

test('a lookup has time for six round trips of 1.5 s', async () => {
  const time = new VirtualTime();
  const endpoints = [{ address: 'a:1', zone: null }];
  const resolve = () => time.after(6 * 1_500).then(() => endpoints);
  assert.equal(await time.until(lookUp({ resolve }, time.timers)), endpoints);
});

test('and for a process that was suspended meanwhile', async () => {
  const loop = new BusyLoop();
  const endpoints = [{ address: 'a:1', zone: null }];
  const resolve = () => new Promise<void>((read) => loop.answer(read)).then(() => endpoints);
  const found = lookUp({ resolve }, loop.timers).catch(codeOf);
  await loop.run(2, 60_000);
  assert.equal(await found, endpoints);
});

test('changes are found by looking again, and failures take nothing away', async () => {
  const world = new World(['a:1', 'b:1', 'a:1']);
  await world.discovery.start();
  for (const answer of ['fails', 'hangs', [], ['a:1', 'b:1'], ['c:1']] as const) {
    world.answer = answer;
    await world.time.pass(1.5 * limits.discoveryMs + limits.discoveryTimeoutMs);
    const isFound = typeof answer !== 'string' && answer.length > 0;
    assert.is(world.discovery.failure === null, isFound, 'the last failure is kept for health()');
  }
  assert.equal(world.found, ['a:1,b:1', 'c:1']);
  world.discovery.stop();
  world.discovery.refresh();
  assert.is(world.time.clock.nextAlarmMs(), null);
});

test('a watch and a caller in need bring the next lookup forward, but not too often', async () => {
  const world = new World(['a:1'], true);
  await world.discovery.start();
  world.answer = ['b:1'];
  world.change();
  await world.time.pass(limits.discoveryMsMin);
  assert.equal(world.found, ['a:1', 'b:1']);
  for (let i = 0; i < 100; i++) {
    world.discovery.refresh();
    await world.time.pass(limits.discoveryMsMin / 50);
  }
  assert.ok(world.lookups >= 3 && world.lookups <= 4, `${world.lookups} lookups`);
  world.discovery.stop();
});

test('more endpoints than a client takes are left out', async () => {
  const world = new World(Array.from({ length: 500 }, (_, i) => `node-${i}:1`));
  await world.discovery.start();
  assert.is(world.found[0]?.split(',').length, limits.endpointsMax);
  world.discovery.stop();
});

test.run();
