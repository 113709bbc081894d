/** The command `themis console` as data. */
import { command } from '../common/define-command.ts';
import type { Flag } from '../common/flag.ts';
import { connectionFlags } from '../common/shared-flags.ts';

export const consolePortFlag: Flag = {
  key: 'port',
  kind: 'number',
  min: 1,
  max: 65_535,
  description: 'the port of the console on 127.0.0.1 (default: a free one)',
};

export const consoleCommand = command('console', async () => (await import('./run.ts')).run, {
  summary: 'look at a cluster or a store in a browser, and act on it',
  about:
    'Serves a web page on 127.0.0.1 until Ctrl-C, and prints its address with a token that works ' +
    'once; after each use it prints the next. The page has the rights of your certificate, or ' +
    'of your access to the folder. Each action first says what will happen. With --dir it shows ' +
    'the store beside its program or without it, or the cluster of the node in that folder.',
  flags: [...connectionFlags, consolePortFlag],
  examples: [
    { line: 'themis console --endpoints a:7101,b:7101 --certs ./certs', what: 'a cluster' },
    { line: 'themis console --dir ./data', what: 'a store in use' },
    { line: 'themis console --dir ./n1 --port 7100', what: 'on a node, for an SSH tunnel' },
  ],
  isOfNode: true,
});
