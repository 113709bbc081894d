/** The real program under a low limit of open files, with more clients than that. */
// real-time: a real process has a limit of descriptors

import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readdirSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { connect } from '../../../src/api/client/index.ts';
import { RpcClient } from '../../../src/network/rpc/index.ts';
import { nodeTimers } from '../../../src/runtime/io/index.ts';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { checkHealth } from '../../network/rpc/rpc-fixture.ts';
import { testLinux } from '../../runner/skip.ts';
import { program } from '../../tools/cli/spawn-cli.ts';
import { freeAddresses } from './free-ports.ts';

const limit = 256;

testLinux('clients leave a node the descriptors for its files, and it says so once', async () => {
  const [address = ''] = await freeAddresses(1);
  const flags = `--dir n --listen ${address} --insecure --shards 1 --segment-bytes 8MiB`;
  const script = `ulimit -n ${limit}; exec "$0" "$1" node ${flags}`;
  const node = spawn('sh', ['-c', script, process.execPath, program], { cwd: temporaryFolder() });
  const exited = once(node, 'close');
  const rpc = new RpcClient({ certificates: null, timers: nodeTimers() });
  const leaked = Array.from({ length: limit }, () => rpc.channel(address));
  for (const output of [node.stdout, node.stderr]) output.resume();
  try {
    const db = await connect(address, { insecure: true });
    // Each of these calls has its own connection, which a full node would refuse.
    await db.put('a', 'x'.repeat(300_000));
    await db.takeSnapshot();
    await db.events();
    await Promise.allSettled(leaked.map((channel) => checkHealth(channel, 10_000)));
    assert.ok(readdirSync(`/proc/${node.pid}/fd`).length < limit * 0.75);
    await db.put('large', 'x'.repeat(300_000));
    await db.takeSnapshot();
    const events = await db.events({ level: 'warn' });
    assert.is(events.filter(({ event }) => event === 'connections refused').length, 1);
    await db.close();
  } finally {
    for (const channel of leaked) channel.close();
    node.kill('SIGKILL');
    await exited;
  }
});

test.run();
