/** Programs as fence agents: two of ClusterLabs, on a file and a played device, and scripts. */
// real-time: agents are processes
import { spawn } from 'node:child_process';
import { once } from 'node:events';
import { readFileSync, rmSync, writeFileSync } from 'node:fs';
import { createServer } from 'node:https';
import type { AddressInfo } from 'node:net';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { powerPolicyOf } from '../../../../src/api/server/power-policy.ts';
import type { NodeOptions } from '../../../../src/cluster/member/index.ts';
import { codeOf, must } from '../../../../src/runtime/base/index.ts';
import { findProgram, nodeBackgroundFiles, nodeTimers } from '../../../../src/runtime/io/index.ts';
import { ManualClock, memoryTimers } from '../../../doubles/index.ts';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { issueFor, node } from '../../../network/security/certificates.ts';
import { until } from '../../../promises/trial.ts';
import { clusterOf } from './views.ts';

const folder = temporaryFolder();
const { nodes } = clusterOf(3);
test.after(() => rmSync(folder, { recursive: true }));

function file(name: string, text: string): string {
  writeFileSync(join(folder, name), text, { mode: 0o700 });
  return join(folder, name);
}

/** `name`: a file with the id of the process. */
function isRunning(name: string): boolean {
  const pid = readFileSync(join(folder, name), 'utf8').trim();
  try {
    return readFileSync(`/proc/${pid}/cmdline`).length > 0;
  } catch {
    return false;
  }
}

/** Calls the agent for node 3. */
async function agentOf(options: Partial<NodeOptions>, timers = nodeTimers()) {
  const deps = { files: nodeBackgroundFiles(), timers };
  const policy = await powerPolicyOf({ directory: folder, certificates: null, ...options }, deps);
  const { agent } = must(policy, 'it has an agent');
  const input = await agent.inputFor(must(nodes[2], 'a node'), nodes);
  return async (action: 'off' | 'status'): Promise<string> => {
    const answer = await agent.call(action, input, new AbortController().signal);
    return answer.kind === 'failed' ? answer.why : answer.isOff ? 'off' : 'on';
  };
}

test('fence_dummy powers off the one node that it is given', async () => {
  if (findProgram('fence_dummy') === null)
    return console.log('skip: fence_dummy: needs fence-agents');
  const [second, third] = [file('power-2', 'on'), file('power-3', 'on')];
  const fenceOptions = file('dummy', `status_file=${folder}/power-{node}\n`);
  const call = await agentOf({ fenceAgent: 'fence_dummy', fenceOptions });
  assert.equal(
    [await call('status'), await call('off'), await call('status')],
    ['on', 'off', 'off'],
  );
  assert.equal([readFileSync(second, 'utf8'), readFileSync(third, 'utf8')], ['on', 'off']);
  file('power-3', 'smoking');
  assert.match(await call('off'), /^fence_dummy \(off\) exited with \d+: .*Unable to obtain/);
});

test('fence_docker finds a node by its host, at a device that this test plays', async () => {
  if (findProgram('fence_docker') === null) {
    return console.log('skip: fence_docker: needs fence-agents');
  }
  const killed: string[] = [];
  const { certificate: cert, key } = issueFor(node(1));
  const device = createServer({ cert, key }, ({ url = '' }, response) => {
    const [name = '', verb] = url.split('/').slice(-2);
    if (verb === 'kill') killed.push(name);
    response.end(JSON.stringify({ State: { Running: !killed.includes(name) } }));
  });
  await once(device.listen(0, '127.0.0.1'), 'listening');
  try {
    const { port } = device.address() as AddressInfo;
    const fenceOptions = file(
      'docker',
      `ip=127.0.0.1\nipport=${port}\nssl_insecure=1\nplug={host}\n`,
    );
    const call = await agentOf({ fenceAgent: 'fence_docker', fenceOptions });
    assert.equal([await call('off'), await call('status'), killed], ['off', 'off', ['db-3']]);
  } finally {
    device.close();
  }
});

test('an agent that hangs is killed with its children', async () => {
  const script = `#!/bin/sh\necho dialing\nsleep 60 &\necho $! > ${folder}/child\nwait\n`;
  const [clock, child] = [new ManualClock(), file('child', '')];
  const options = { fenceAgent: file('hangs', script), fenceTimeoutSeconds: 1 };
  const answer = (await agentOf(options, memoryTimers(clock)))('off');
  await until('its child runs', () => readFileSync(child, 'utf8') !== '');
  // Its output is in the pipe by now, and a poll between two immediates reads it.
  for (let turn = 0; turn < 2; turn++) await new Promise(setImmediate);
  clock.advance(1_000);
  assert.is(await answer, 'hangs (off) did not end within 1 s: dialing');
  await until('its child has ended', () => !isRunning('child'));
});

test('an agent ends with its node, even if that is killed', async () => {
  const script = `#!/bin/sh\ncat\nsleep 100 &\necho $! > ${folder}/orphan\nkill -9 $PPID\nwait\n`;
  const io = JSON.stringify(new URL('../../../../src/runtime/io/index.ts', import.meta.url));
  const run = `programAt(process.argv[1])('', new AbortController().signal)`;
  const source = `import { programAt } from ${io}; await ${run};`;
  const words = ['--input-type=module', '-e', source, file('kills', script)];
  assert.equal(await once(spawn(process.execPath, words), 'exit'), [null, 'SIGKILL']);
  await until('its child has ended', () => !isRunning('orphan'));
});

test('the exit of an agent counts, although its child keeps the output open', async () => {
  const start = `#!/bin/sh\nsleep 60 &\necho $! >> ${folder}/lingering\n`;
  const fenceAgent = file('leaves', `${start}echo busy\ngrep -q action=off`);
  const call = await agentOf({ fenceAgent, fenceTimeoutSeconds: 50 });
  try {
    assert.is(await call('off'), 'off');
    assert.is(await call('status'), 'leaves (status) exited with 1: busy');
  } finally {
    const children = readFileSync(join(folder, 'lingering'), 'utf8').trim().split('\n');
    for (const child of children) process.kill(Number(child), 'SIGKILL');
  }
});

test('failures of an agent are reported briefly, and without passwords', async () => {
  const fenceOptions = file('secret', 'plug={node}\npassword=hunter2\n');
  const scripts: [string, RegExp][] = [
    ['#!/bin/sh\ncat; exit 2', /exited with 2: action=off password=\*\*\* plug=3$/],
    ['#!/bin/sh\nyes | head -c 1000000; exit 1', /^.{1,400}$/],
    ['#!/bin/sh\nkill -9 $$', /ended by SIGKILL$/],
    ['#!/no/such/interpreter', /did not start/],
  ];
  for (const [at, [script, why]] of scripts.entries()) {
    const call = await agentOf({ fenceAgent: file(`fails-${at}`, script), fenceOptions });
    assert.match(await call('off'), why);
  }
});

test('a missing agent or file of options refuses the start', async () => {
  const fenceAgent = file('fine', '#!/bin/sh\n');
  const wrong = [
    { fenceAgent: 'fence_nothing' },
    { fenceAgent: folder },
    { fenceAgent, fenceOptions: join(folder, 'missing') },
    { fenceAgent, fenceOptions: folder },
    { fenceAgent, fenceOptions: file('long', `plug={node}\n${'#\n'.repeat(40_000)}`) },
  ];
  for (const options of wrong)
    assert.is(await agentOf(options).catch(codeOf), 'THEMIS_CONFIG_INVALID');
});

test.run();
