/** The end of the demo: its nodes serve a light load, with a console, until a signal. */

import { Deferred } from '../../../runtime/base/index.js';
import { withHandle } from '../../../runtime/io/index.js';
import { settingWords } from '../common/settings.js';
import { untilSignal } from '../common/with-store.js';
import { consolePortFlag } from '../console/commands.js';
import { renderTable } from '../text/table.js';
import { Child } from './child.js';
import { lightLoad } from './light-load.js';
import type { NodeProcesses } from './node-processes.js';
import { type Scene, say } from './scene.js';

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
