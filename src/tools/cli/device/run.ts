/** themis device list, add, replace and remove. */

import type { Themis } from '../../../api/database/index.ts';
import { must, plural, ThemisError, usageError } from '../../../runtime/base/index.ts';
import { redundancyOf } from '../../../runtime/config/index.ts';
import { codeOfRedundancy } from '../../../storage/blob/index.ts';
import type { DeviceStatus } from '../../../store/contract/index.ts';
import { type Answer, absolute, type CliContext } from '../common/command.ts';
import { repairAnswer, runRepair } from '../common/repair-run.ts';
import { queryStore, withStore } from '../common/with-store.ts';
import { deviceTable, sharedDriveText, surveyed } from '../text/device-text.ts';
import { wrap } from '../text/text-width.ts';

const noteWidthMax = 100;

export async function list(context: CliContext): Promise<Answer> {
  const { terminal, environment } = context;
  const listed = await queryStore(context, async (store) => {
    // The survey first drops the fragments of deleted values.
    await surveyed(store);
    return { devices: await store.devices(), isCluster: (await store.info()).groups !== undefined };
  });
  const { devices, isCluster } = listed;
  const note = sharedDriveText(environment.fileSystem, devices);
  const value = { devices, note };
  if (devices.length === 0) {
    const text = isCluster
      ? 'The nodes of a cluster look after their devices themselves; see themis cluster status.'
      : 'No devices yet. They are made with the first large value: those of --devices, or else ' +
        'folders inside the store.';
    return { value, text };
  }
  const table = deviceTable(devices, terminal.style);
  if (note === null) return { value, text: table };
  const lines = wrap(`Note: ${note}.`, Math.min(terminal.columns, noteWidthMax));
  return { value, text: `${table}\n${terminal.style.warn(lines.join('\n'))}` };
}

export async function add(context: CliContext): Promise<Answer> {
  const { settings, terminal, words } = context;
  const [word = ''] = words;
  const path = absolute(context, word);
  const spare = settings.isOn('spare');
  const device = await withStore(context, (store) => store.addDevice(path, { spare }));
  const what = `${path} as ${spare ? 'a spare' : 'a device'}, number ${device.number}`;
  return { value: device, text: `${terminal.style.good('added')} ${what}` };
}

export async function replace(context: CliContext): Promise<Answer> {
  const [word = '', folder = ''] = context.words;
  const path = absolute(context, folder);
  return changed(context, async (store) => {
    const old = await knownDevice(store, word);
    // Replacing a failed device loses nothing, so it needs no check.
    const isMissed = old.state !== 'failed' && old.role === 'active';
    if (isMissed && !context.settings.isOn('force')) await checkAllWhole(context, store);
    const device = await store.replaceDevice(old.number, path);
    return `device ${device.number} (${path}) replaces device ${old.number}`;
  });
}

export async function remove(context: CliContext): Promise<Answer> {
  const [word = ''] = context.words;
  return changed(context, async (store) => {
    const device = await knownDevice(store, word);
    const isMissed = device.role === 'active';
    if (isMissed && !context.settings.isOn('force')) {
      await checkEnoughAreLeft(store, device);
      await checkAllWhole(context, store);
    }
    await store.removeDevice(device.number);
    return `device ${device.number} is out; ${device.path} stays as it is`;
  });
}

/** Prints the result of `change`, then rebuilds the fragments that are missing because of it. */
async function changed(
  context: CliContext,
  change: (store: Themis) => Promise<string>,
): Promise<Answer> {
  const outcome = await withStore(context, async (store) => {
    const text = await change(store);
    if (!context.isJson) await context.terminal.write(`${text}\n`);
    return runRepair(context, store, { kind: 'survey' });
  });
  return repairAnswer(context, outcome);
}

async function checkEnoughAreLeft(store: Themis, device: DeviceStatus): Promise<void> {
  const { redundancy, redundancyByPrefix } = await store.info();
  const width = Math.max(...[redundancy, ...Object.values(redundancyByPrefix)].map(widthOf));
  const devices = await store.devices();
  const left = devices.filter(
    ({ number, role, state }) =>
      number !== device.number && role === 'active' && state !== 'failed',
  );
  if (left.length >= width) return;
  throw new ThemisError(
    'THEMIS_DEVICES_TOO_FEW',
    `without device ${device.number} there are ${plural(left.length, 'device')} that work, and ` +
      `the redundancy (${redundancy}) needs ${width}; add one first with themis ` +
      'device add, or insist with --force',
  );
}

/** The number of devices that a redundancy such as `4+2` needs. */
function widthOf(words: string): number {
  const { data, parity } = codeOfRedundancy(must(redundancyOf(words), 'the words of the engine'));
  return data + parity;
}

/** Throws THEMIS_USAGE unless the word is the number of a device of this store. */
async function knownDevice(store: Themis, word: string): Promise<DeviceStatus> {
  const devices = await store.devices();
  const found = devices.find(({ number }) => String(number) === word);
  if (found !== undefined) return found;
  const known = devices.map(({ number, path }) => `${number} (${path})`).join(', ');
  const there = known === '' ? 'this store has none yet' : `there are ${known}`;
  throw usageError(`${JSON.stringify(word)} is no device; ${there}`);
}

/**
 * Removing a working device removes its fragments. Throws THEMIS_DEVICES_TOO_FEW if a value already
 * lacks fragments, since it may need these.
 */
async function checkAllWhole(context: CliContext, store: Themis): Promise<void> {
  const { job } = await runRepair(context, store, { kind: 'survey' });
  if (job.success) return;
  throw new ThemisError(
    'THEMIS_DEVICES_TOO_FEW',
    `some large values are not whole (${job.errorMessage ?? 'the survey did not end'}), and ` +
      'what this device holds may be needed; repair first, or insist with --force',
  );
}
