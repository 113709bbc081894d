/** The Python example of the manual, with code that protoc generates from the shipped protos. */
// real-time: a Python process calls a node over a socket
import { execFile, execFileSync, spawnSync } from 'node:child_process';
import { existsSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { promisify } from 'node:util';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../../fixtures/temporary-folder.ts';
import { testIf } from '../../runner/skip.ts';
import { onSockets } from '../../worlds/nodes.ts';

const root = fileURLToPath(new URL('../../..', import.meta.url));
/** Debian's packages are installed for this one. */
const python = '/usr/bin/python3';
const plugin = '/usr/bin/grpc_python_plugin';
const hasGrpcio =
  existsSync(plugin) && spawnSync(python, ['-c', 'import grpc, google.protobuf']).status === 0;

testIf(hasGrpcio, 'python3-grpcio')('the example prints what its comments say', async () => {
  const page = readFileSync(join(root, 'docs/reference/GRPC.md'), 'utf8');
  const [, example = ''] = /```python\n([\s\S]*?)```/.exec(page) ?? [];
  const expected = [...example.matchAll(/# => (.*)$/gm)].map(([, line]) => line);
  assert.ok(expected.length > 0);
  const cwd = temporaryFolder();
  const outputs = ['--python_out=.', '--grpc_out=.', `--plugin=protoc-gen-grpc=${plugin}`];
  const protos = ['themis/v1/common.proto', 'themis/v1/sharding.proto'];
  execFileSync('protoc', ['-I', join(root, 'protos'), ...outputs, ...protos], { cwd });
  await onSockets(1, async ([address = '']) => {
    writeFileSync(join(cwd, 'example.py'), example.replace('127.0.0.1:7101', address));
    // grpcio would call through a proxy that the environment names.
    const options = { cwd, env: {}, timeout: 60_000 };
    const { stdout } = await promisify(execFile)(python, ['example.py'], options);
    assert.equal(stdout.trimEnd().split('\n'), expected);
  });
  rmSync(cwd, { recursive: true });
});

test.run();
