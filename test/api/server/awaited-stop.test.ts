/** An application that awaits a node has no timer of its own to keep it alive. */
// real-time: it observes the exit of a real process
import { spawn } from 'node:child_process';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { finished } from '../../tools/cli/spawn-cli.ts';
import { freeAddresses } from './free-ports.ts';

const program = `
  import { startNode } from '${new URL('../../../dist/bundle/index.js', import.meta.url)}';
  const node = await startNode({ ...JSON.parse(process.argv[1]), certificates: null });
  // Until it says what it waits for.
  while (node.checks().some(({ why }) => why === 'it is starting')) {
    await new Promise(setImmediate);
  }
  await node.stop();
  console.log('stopped');
`;

for (const [role, first] of [
  ['founds', 0],
  ['joins', 1],
] as const) {
  test(`stop resolves at a node that ${role} a cluster whose peers are down`, async () => {
    const addresses = await freeAddresses(3);
    const [listen] = addresses;
    const options = { directory: temporaryFolder(), listen, peers: addresses.slice(first) };
    const words = ['--input-type=module', '-e', program, JSON.stringify(options)];
    const { exit, out, err } = await finished(spawn(process.execPath, words, { timeout: 60_000 }));
    assert.equal({ exit, out, err }, { exit: 0, out: 'stopped\n', err: '' });
  });
}

test.run();
