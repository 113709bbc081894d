/** The check of a release's addons for macOS, on small libraries that zig links. */
// own process: it runs the compiler
import { readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../fixtures/temporary-folder.ts';
import { compileForMacos, importNative, type Machine, testWithZig } from './zig.ts';

const check = await importNative('darwin/check.mjs');
const problemsIn: (bytes: Buffer, machine: Machine) => string[] = check.macosProblems;

const linking = ['-O2', '-shared', '-s', '-Wl,-undefined,dynamic_lookup', '-Wl,-headerpad,0x1000'];

/** An entry point that calls these functions. */
function calling(...names: readonly string[]): string {
  const declared = names.map((name) => `void ${name}(void);`).join('');
  const calls = names.map((name) => `${name}();`).join('');
  return `${declared} void napi_register_module_v1(void) { ${calls} }`;
}

const sound = calling('napi_create_object', 'fsync');

/** Returns the path of the library. */
async function link(machine: Machine, source: string, ...flags: string[]): Promise<string> {
  const folder = temporaryFolder();
  const [input, output] = [join(folder, 'addon.c'), join(folder, 'addon.dylib')];
  writeFileSync(input, source);
  await compileForMacos('cc', machine, [...linking, '-o', output, input, ...flags]);
  return output;
}

for (const machine of ['aarch64', 'x86_64'] as const) {
  const problemsOf = async (source: string, ...flags: string[]) =>
    problemsIn(readFileSync(await link(machine, source, ...flags)), machine);

  testWithZig(`${machine}: a sound file passes`, async () => {
    assert.equal(await problemsOf(sound), []);
  });

  for (const [what, source, problem] of [
    ['a function that no host has', calling('lost'), 'needs the unknown symbol _lost'],
    ['a function of macOS 13', calling('mkfifoat'), 'needs the unknown symbol _mkfifoat'],
    ['a misspelt call of Node-API', calling('napi_lost'), 'needs the unknown symbol _napi_lost'],
    ['a further export', `${sound} int leaked;`, 'exports _leaked'],
    ['no entry point', '', 'does not export _napi_register_module_v1'],
  ] as const) {
    testWithZig(`${machine}: a file with ${what} fails`, async () => {
      assert.equal(await problemsOf(source), [problem]);
    });
  }

  testWithZig(`${machine}: a file that needs another library fails`, async () => {
    const other = await link(machine, 'void fsync(void) {}', '-Wl,-install_name,/opt/other.dylib');
    assert.equal(await problemsOf(sound, other), ['needs the library /opt/other.dylib']);
  });
}

testWithZig('a file for the other processor, or for a newer macOS, fails', async () => {
  assert.equal(problemsIn(readFileSync(await link('x86_64', sound)), 'aarch64'), [
    'is not for aarch64',
  ]);
  const newer = await link('aarch64', sound, '-target', 'aarch64-macos.14.0');
  assert.equal(problemsIn(readFileSync(newer), 'aarch64'), ['needs macOS 14.0, not 11.0']);
});

testWithZig('a signed file fails with a flipped bit, another length, or no signature', async () => {
  const bytes = readFileSync(await link('aarch64', sound));
  const { signature } = (await importNative('darwin/macho.mjs')).readMachO(bytes);
  const changed = (at: number, mask: number): string[] => {
    const copy = Buffer.from(bytes);
    copy.writeUInt8(copy.readUInt8(at) ^ mask, at);
    return problemsIn(copy, 'aarch64');
  };
  for (let at = 0; at < signature.offset; at += 61) {
    assert.not.equal(changed(at, 1 << (at % 8)), [], `byte ${at}`);
  }
  assert.match(changed(signature.offset - 1, 1).join(), 'differs from its signature');
  for (const other of [bytes.subarray(0, -1), Buffer.concat([bytes, Buffer.of(0)])]) {
    assert.not.equal(problemsIn(other, 'aarch64'), []);
  }
  // LC_CODE_SIGNATURE and its length. The mask turns it into LC_SEGMENT_SPLIT_INFO.
  const command = bytes.indexOf(Buffer.from('1d00000010000000', 'hex'));
  assert.equal(changed(command, 0x03), ['has no signature']);
});

test.run();
