/** The time until a client takes a relay, by the state of the node's own address. */

import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { ClusterAccess } from '../../../src/api/client/cluster-access.ts';
import { CheckedPort } from '../../../src/network/session/node-client/checked-port.ts';
import {
  type NamedRoute,
  NodeDialer,
} from '../../../src/network/session/node-client/node-dialer.ts';
import { featureLevel } from '../../../src/protocols/metadata/index.ts';
import { codeOf, messageOf, must, ThemisError } from '../../../src/runtime/base/index.ts';
import { limits } from '../../../src/runtime/config/index.ts';
import { type FramePort, noListener } from '../../../src/runtime/io/index.ts';
import { foreignCause } from '../../../src/store/contract/index.ts';
import { VirtualTime } from '../../network/resilience/virtual-time.ts';

type Address = 'answers' | 'refuses' | 'is silent';

/** A hello without a greeting. */
const hello = Buffer.from('020000000154484d530202', 'hex');

const cases: [states: Address[], outcomes: string[]][] = [
  [['is silent'], [`relayed after ${limits.relayAfterMs}`]],
  [
    ['answers', 'is silent'],
    ['own after 0', `relayed after ${limits.relayAfterMs}`],
  ],
  [
    ['answers', 'refuses', 'answers'],
    ['own after 0', 'none after 0', 'own after 0'],
  ],
  [
    ['answers', 'refuses', 'refuses'],
    ['own after 0', 'none after 0', 'relayed after 0'],
  ],
];

for (const [states, expected] of cases) {
  test(`an address that ${states.join(', then ')}`, async () => {
    const time = new VirtualTime();
    const { clock, timers } = time;
    let used = 'none';
    const route = (kind: NamedRoute['kind'], state: () => Address): NamedRoute => {
      const open = (): FramePort => {
        const idle = { pause() {}, resume() {}, end() {} };
        const port: FramePort = { ...idle, listener: noListener, send: () => true };
        if (state() === 'answers') queueMicrotask(() => port.listener.received(hello));
        if (state() === 'refuses') queueMicrotask(() => port.listener.ended(null));
        return port;
      };
      const check = (): void => {
        used = kind;
      };
      return { kind, through: kind, open, check };
    };
    const outcomes: string[] = [];
    const own = route('own', () => states[outcomes.length] as Address);
    const relays = () => [route('relayed', () => 'answers')];
    const dialer = new NodeDialer({ clock, timers, own, entrances: () => [], relays });
    for (const _ of states) {
      const [port, beganMs] = [dialer.connect(), clock.monotonicMs()];
      used = 'none';
      assert.not(dialer.canRelay, 'two attempts could wait for each other');
      await time.until(
        new Promise<unknown>((resolve) => {
          port.listener = { ...noListener, received: resolve, ended: resolve };
        }),
      );
      assert.is(dialer.canRelay, used === 'own');
      outcomes.push(`${used} after ${clock.monotonicMs() - beganMs}`);
      await time.pass(limits.relayAfterMs);
    }
    assert.equal(outcomes, expected);
  });
}

test('a relay is left for an address that answers over a slow link', async () => {
  const time = new VirtualTime();
  const { clock, timers } = time;
  const route = (kind: NamedRoute['kind'], helloMs: number): NamedRoute => {
    const open = (): FramePort => {
      const idle = { pause() {}, resume() {}, end() {} };
      const port: FramePort = { ...idle, listener: noListener, send: () => true };
      timers.after(helloMs, () => port.listener.received(hello));
      return port;
    };
    return { kind, through: kind, open, check: () => undefined };
  };
  const routes = { own: route('own', 4_000), relays: () => [route('relayed', 1_000)] };
  const slackMs = () => limits.sessionRoundTrips * 1_000;
  const dialer = new NodeDialer({ clock, timers, ...routes, entrances: () => [], slackMs });
  dialer.connect();
  let seconds = 0;
  while (!dialer.checkDetour() && ++seconds < 20) await time.pass(limits.clientIdleMs);
  assert.ok(seconds < 20);
});

test('a route whose connections fall silent comes last, for a time', async () => {
  const time = new VirtualTime();
  const route = (kind: NamedRoute['kind']): NamedRoute => {
    const open = (): FramePort => {
      const idle = { pause() {}, resume() {}, end() {} };
      const port: FramePort = { ...idle, listener: noListener, send: () => true };
      queueMicrotask(() => port.listener.received(hello));
      return port;
    };
    return { kind, through: kind, open, check: () => undefined };
  };
  const routes = { own: route('own'), entrances: () => [], relays: () => [route('relayed')] };
  const dialer = new NodeDialer({ clock: time.clock, timers: time.timers, ...routes });
  const silence = new ThemisError('THEMIS_UNAVAILABLE', '', undefined, { wasSilent: true });
  const isRelayedAfter = async (error?: ThemisError): Promise<boolean> => {
    dialer.lost(error);
    dialer.connect();
    await time.pass(1);
    return dialer.isRelayed;
  };
  const isLeftWithin = async (ms: number): Promise<boolean> => {
    for (let passed = 0; passed < ms; passed += limits.clientIdleMs) {
      if (dialer.checkDetour()) return true;
      await time.pass(limits.clientIdleMs);
    }
    return false;
  };
  for (const error of [undefined, down, down, silence]) assert.not(await isRelayedAfter(error));
  assert.ok(await isRelayedAfter(silence));
  assert.not(await isLeftWithin(limits.avoidedRouteMs - limits.clientIdleMs));
  assert.ok(await isLeftWithin(3 * limits.clientIdleMs));
  assert.not(await isRelayedAfter());
  assert.ok(await isRelayedAfter(silence), 'one more silence is enough');
});

const [down, revoked, foreign] = (
  ['UNAVAILABLE', 'UNAUTHENTICATED', 'CLUSTER_FOREIGN'] as const
).map((code) => new ThemisError(`THEMIS_${code}`, `<${code}>`));

/** The failures of the listed address, of the forward, and of the relay behind the forward. */
const failures = [
  [[down, revoked, down], 'THEMIS_UNAUTHENTICATED', '<UNAUTHENTICATED>'],
  [[down, down, revoked], 'THEMIS_UNAUTHENTICATED', '<UNAUTHENTICATED>'],
  [[down, foreign, foreign], 'THEMIS_CLUSTER_FOREIGN', '<CLUSTER_FOREIGN>'],
  [[foreign, down, down], 'THEMIS_UNAVAILABLE', '<CLUSTER_FOREIGN>'],
] as const;

test('a route through a load balancer is opened again after a refusal', async () => {
  const time = new VirtualTime();
  const errors = [revoked, revoked, down, revoked];
  const open = (): FramePort => {
    const error = errors.shift() ?? null;
    const nothing = (): void => undefined;
    const port = {
      listener: noListener,
      send: () => true,
      pause: nothing,
      resume: nothing,
      end: nothing,
    };
    time.timers.after(1, () => port.listener.ended(error));
    return port;
  };
  const routes = [{ open, check: () => undefined, tries: limits.refusedTriesMax }];
  const port = new CheckedPort({ timers: time.timers, routes });
  await time.until(
    new Promise((ended) => {
      port.listener = { ...noListener, ended };
    }),
  );
  assert.is(errors.length, 1);
});

test('the silence of one route does not hide the refusal on another', async () => {
  for (const [errors, code, text] of failures) {
    const [time, left] = [new VirtualTime(), [...errors]];
    const records = [
      { node: 1, incarnation: 1, address: 'listed', zone: '', state: 'ACTIVE' as const },
    ];
    const nodes = new ClusterAccess({
      clock: time.clock,
      timers: time.timers,
      keepAlive: () => () => undefined,
      cluster: () => ({
        revision: 1,
        level: featureLevel,
        clusterId: 'a',
        nodes: records,
        shards: [],
      }),
      given: () => ['forward'],
      openSession: () => {
        throw left.shift();
      },
    });
    const asked = must(nodes.nodes()[0], 'there is one').report();
    const error = await time.until(asked.catch((thrown: unknown) => thrown));
    assert.is(codeOf(foreignCause(error) ?? error), code);
    assert.match(messageOf(error), text);
    nodes.close();
  }
});

test.run();
