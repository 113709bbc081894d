/** The end of the demo: its nodes serve a light load, with a console, until a signal. */

import type { Themis } from '../../../api/database/index.ts';
import { Deferred, isThemisError } from '../../../runtime/base/index.ts';
import { pause, seededRandom, withHandle } from '../../../runtime/io/index.ts';
import { settingWords } from '../common/settings.ts';
import { untilSignal } from '../common/with-store.ts';
import { consolePortFlag } from '../console/commands.ts';
import { renderTable } from '../text/table.ts';
import { Child } from './child.ts';
import type { NodeProcesses } from './node-processes.ts';
import { type Scene, say } from './scene.ts';

export async function stay(scene: Scene, nodes: NodeProcesses): Promise<void> {
  const { context } = scene;
  const { endpoints, certificates } = nodes;
  const where = ['--endpoints', endpoints.join(','), '--certs', certificates];
  const words = [
    'console',
    ...where,
    '-o',
    'json',
    ...settingWords(context.settings, [consolePortFlag]),
  ];
  let { promise: first, resolve: announce } = new Deferred<string>();
  const server = new Child(context, words, (line) => {
    const { url } = JSON.parse(line);
    if (url === undefined) return;
    announce(url);
    announce = (next) => context.terminal.note(`For another browser: ${next}\n`);
  });
  const ended = server.ended();
  try {
    await Promise.race([first, ended]);
    await withHandle(
      context.environment.connectStore(endpoints, { certificates }),
      async (store) => {
        await introduce(scene, nodes, await first);
        // Calls may hang on a stopped cluster; closing the store ends them.
        await Promise.race([lightLoad(scene, store), untilSignal(context.signal)]);
      },
    );
  } finally {
    server.kill();
    await Promise.allSettled([ended]);
  }
}

async function introduce(scene: Scene, nodes: NodeProcesses, url: string): Promise<void> {
  const { terminal, isJson } = scene.context;
  const { endpoints, certificates } = nodes;
  const listed = nodes.list();
  if (isJson) {
    const line = JSON.stringify({ endpoints, certificates, console: url, nodes: listed });
    return terminal.write(`${line}\n`);
  }
  const columns = ['Node', 'Zone', 'Address', 'HTTP', 'Process', 'Folder'];
  const rows = listed.map(({ node, zone, address, http, pid, dir }) => {
    return [`${node}`, zone, address, http, `${pid}`, dir];
  });
  const lines = [
    '\nThe nodes serve a light load until Ctrl-C.\n',
    renderTable(columns, rows),
    'Try in another terminal:',
    `  export THEMIS_ENDPOINTS=${endpoints.join(',')}`,
    `  export THEMIS_CERTS=${certificates}`,
    '  themis cluster status',
    '  themis put greeting hello',
    `  kill -9 ${listed[0]?.pid}; sleep 30; themis node --dir ${listed[0]?.dir}`,
    `\nOpen the console:\n  ${terminal.style.bold(url)}`,
  ];
  for (const line of lines) await say(scene, line);
}

const users = 500;
const accounts = 20;
const orderTtlMs = 600_000;

/**
 * A light shop workload for the demo cluster: about 150 calls a second.
 *
 * Runs until the command's signal, also through outages.
 */
async function lightLoad({ context, seed }: Scene, store: Themis): Promise<void> {
  const { signal, environment } = context;
  const random = seededRandom(seed).stream('light load');
  // Low numbers are drawn more often, so that one shard is hotter than the others.
  const user = (): string =>
    `user/${`${Math.floor(users * random.float() ** 8)}`.padStart(3, '0')}`;
  const account = (): string => `account/${`${random.below(accounts)}`.padStart(2, '0')}`;
  const now = (): number => environment.clock.wallMs();
  const repeat = async (meanMs: number, call: () => Promise<unknown>): Promise<void> => {
    while (!signal.aborted) {
      try {
        await call();
      } catch (error) {
        if (!isThemisError(error) && !signal.aborted) throw error;
      }
      await pause(environment.timers, 1 + random.below(2 * meanMs));
    }
  };
  const transfer = (from: string, to: string): Promise<void> =>
    store.transaction(async (tx) => {
      await tx.put(from, `${Number((await tx.get(from)) ?? 1000) - 1}`);
      await tx.put(to, `${Number((await tx.get(to)) ?? 1000) + 1}`);
    });
  store.registerSaga('order', {
    steps: [
      { name: 'charge', run: () => transfer(account(), account()), compensate: () => undefined },
      { name: 'ship', run: ({ id }) => store.put(`order/${id}`, 'shipped', { ttlMs: orderTtlMs }) },
    ],
  });
  const useLease = async (): Promise<void> => {
    const lease = await store.lease('demo/scheduler', { signal });
    await untilSignal(AbortSignal.any([signal, lease.signal]));
  };
  await Promise.all([
    repeat(10, () => store.get(user())),
    repeat(20, () => store.put(user(), JSON.stringify({ seenMs: now(), cart: random.below(5) }))),
    repeat(200, () => transfer(account(), account())),
    repeat(500, () => store.iterator({ gte: user(), limit: 10 }).all()),
    repeat(1_000, () => store.saga('order', {}, { id: now().toString(36), signal })),
    repeat(1_000, useLease),
  ]);
}
