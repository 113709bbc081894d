/** themis device, scrub, repair and status, with large values on three devices. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { largeValue, Machine, machineWithLarge } from './in-process.ts';

const inStore = ['--dir', 'd', '--redundancy', '2+1'];

test('a store without large values has no devices', async () => {
  const machine = new Machine();
  await machine.run(['put', 'k', 'v', ...inStore]);
  const { exit, out } = await machine.run(['device', 'list', ...inStore]);
  assert.is(exit, 0);
  assert.match(out, /^No devices yet\. They are made with the first large value/);
});

test('list shows states, and what a shared drive means', async () => {
  const machine = await machineWithLarge();
  machine.files.removeTree('/work/2');
  const { out } = await machine.run(['device', 'list', ...inStore]);
  assert.match(out, /^Device {2}State +Fragments +Holds +To free +Free {2}Folder\n/);
  assert.match(out, /\n +0 {2}healthy +1 {2}/);
  assert.match(out, /\ndevice 1 is failed: /);
  assert.match(out.replaceAll('\n', ' '), /Note: all 2 devices .+ not from a lost drive\./);
  const json = JSON.parse((await machine.run(['device', 'list', ...inStore, '--json'])).out);
  assert.equal([json.devices.length, json.devices[1].state], [3, 'failed']);
});

test('a device is added, replaced and removed, and every value stays whole', async () => {
  const machine = await machineWithLarge();
  const device = (...words: string[]) => machine.run(['device', ...words, ...inStore]);
  const few = await device('remove', '0');
  assert.is(few.exit, 1);
  assert.match(few.err, /THEMIS_DEVICES_TOO_FEW: .+ the redundancy \(2\+1\) needs 3; add one/);
  assert.match((await device('add', '4')).out, /^added .+\/4 as a device, number 3\n$/);
  const removed = await device('remove', '0');
  assert.is(removed.exit, 0, removed.err);
  assert.match(removed.out, /^device 0 is out; .+\/1 stays as it is\n/);
  machine.files.removeTree('/work/2');
  const replaced = await device('replace', '1', '5');
  assert.is(replaced.exit, 0, replaced.err);
  // The repair in the background may rebuild the fragment before the command's own.
  assert.match(replaced.out, /\/5\) replaces device 1\n.+(made|all are) whole\n$/);
  assert.match((await device('list')).out, /\n +4 {2}healthy +1 {2}/);
  const spare = JSON.parse((await device('add', '6', '--spare', '--json')).out);
  assert.is(spare.role, 'spare');
  const unknown = await device('remove', '9');
  assert.equal([unknown.exit, /"9" is no device; there are /.test(unknown.err)], [2, true]);
  machine.files.removeTree('/work/3');
  const video = await machine.run(['object', 'get', 'video', ...inStore]);
  assert.ok(video.outBytes.equals(largeValue));
});

test('scrub and repair wait for the end, and say how it was', async () => {
  const machine = await machineWithLarge();
  const scrub = await machine.run(['scrub', ...inStore], { tty: 80 });
  assert.is(scrub.exit, 0);
  assert.match(scrub.out, /read and verified 1 large value, .+: all are whole/);
  assert.is(JSON.parse((await machine.run(['scrub', ...inStore, '--json'])).out).success, true);
  assert.match((await machine.run(['repair', ...inStore])).out, /looked at 1 large value/);
  assert.match((await machine.run(['repair', 'video', ...inStore])).out, /all are whole/);
  assert.match((await machine.run(['repair', 'small', ...inStore])).out, /^nothing to repair/);
  for (const name of ['1', '2']) machine.files.removeTree(`/work/${name}`);
  assert.is((await machine.run(['scrub', ...inStore])).exit, 3);
});

test('status says first whether the store is well', async () => {
  const machine = await machineWithLarge();
  const { exit, out } = await machine.run(['status', ...inStore]);
  assert.is(exit, 0);
  assert.match(out, /^Healthy[^\n]*\n\nfolder +.+\ncontents +2 keys; 1 large value, /);
  assert.match(out, /\nredundancy +2\+1\nlarge values +HEALTHY: all are whole\n/);
  assert.match(out, /\n\nDevice +State/);
  const { health, status } = JSON.parse((await machine.run(['status', ...inStore, '--json'])).out);
  assert.equal([health.isHealthy, health.devices.length, health.shards.length], [true, 3, 1]);
  assert.is(status.redundancy, '2+1');
  for (const name of ['1', '2']) machine.files.removeTree(`/work/${name}`);
  const failed = await machine.run(['status', ...inStore]);
  assert.is(failed.exit, 3);
  assert.match(failed.out, /^Failed: /);
});

test.run();
