/**
 * Checks the devices with the code that opens them: the table of devices, each identity, and the
 * header and blocks of every fragment.
 *
 * A fragment with a damaged header goes unnoticed here, because nothing else records its position.
 * A scrub detects it, by comparing with the manifests.
 */
import { codeOf, countText, messageOf, plural } from '../../../runtime/base/index.ts';
import type { FileSystem } from '../../../runtime/io/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import {
  checkVolumes,
  type DeviceRow,
  readTable,
  recognizeFolder,
  whyNotOwn,
} from '../../../storage/device/index.ts';
import { bytesText } from '../text/units-text.ts';
import { type Finding, fail, good, warn } from './finding.ts';

export interface DeviceCheck {
  /** An overlay that discards all writes. */
  readonly files: FileSystem;
  /** The store's folder. */
  readonly folder: string;
  readonly kernel: Kernel;
}

export function checkDevices(check: DeviceCheck): Finding[] {
  const { files, folder, kernel } = check;
  const topic = 'devices';
  const table = readTable(files, folder, kernel);
  if (table.kind === 'absent') return [good(topic, 'none yet: there were no large values')];
  if (table.kind === 'damaged') {
    const advice = 'the next open makes it again from the devices; name them with --devices';
    return [fail(topic, 'their table is damaged in both copies', advice)];
  }
  const { rows, clusterId } = table.value;
  const used = rows.filter(({ role }) => role !== 'replaced');
  const known = `${plural(used.length, 'device')} known`;
  const summary = table.repaired
    ? warn(topic, `${known}; one copy of their table is damaged`, 'the next open repairs it')
    : good(topic, known);
  const each = used.map((row) => deviceFinding(check, clusterId, row));
  return [summary, ...each, ...sharedFinding(files, used)];
}

const rebuiltAdvice = 'values are read from the others; the next open rebuilds the lost fragments';

function deviceFinding(
  { files, kernel }: DeviceCheck,
  clusterId: Uint8Array,
  row: DeviceRow,
): Finding {
  const topic = `device ${row.number}`;
  const { path } = row;
  try {
    const found = recognizeFolder(files, path, kernel);
    if (found.kind !== 'device') {
      const hasFiles = found.kind === 'damaged' || found.kind === 'strange';
      const first = hasFiles ? whyNotOwn(found) : 'mount its drive';
      const advice = `${first}, or replace it: themis device replace ${row.number} <path>`;
      return fail(topic, `${path} is ${found.kind}`, advice);
    }
    if (Buffer.compare(found.identity.deviceId, row.deviceId) !== 0) {
      return fail(topic, `another device is at ${path}`, 'put the right folder there');
    }
    const { volumes, fragments, bytes, damages } = checkVolumes(files, kernel, path, clusterId);
    const { freeBytes } = files.space(path);
    const text =
      `${plural(fragments, 'fragment')}, ${bytesText(bytes)}, in ${plural(volumes, 'volume')}; ` +
      `${bytesText(freeBytes)} free`;
    const first = damages[0];
    if (first === undefined) return good(topic, text);
    const count = countText(damages.length);
    const what = `${text}; ${count} damaged, the first in ${first.path} at ${first.offset}: ${first.why}`;
    // Deleted and repaired fragments stay until their space is reused, so this may be harmless.
    const advice = 'themis scrub rebuilds those that are still needed; check the drive';
    return warn(topic, what, advice);
  } catch (error) {
    if (codeOf(error) === undefined || codeOf(error) === 'THEMIS_ASSERTION') throw error;
    return fail(topic, `${path}: ${messageOf(error)}`, rebuiltAdvice);
  }
}

/** Warns of devices that would be lost together with one drive. */
function sharedFinding(files: FileSystem, rows: readonly DeviceRow[]): Finding[] {
  const present = rows.filter(({ path }) => files.stat(path)?.kind === 'directory');
  const ids = new Set(present.map(({ path }) => files.space(path).fileSystemId));
  if (present.length < 2 || ids.size === present.length) return [];
  const text =
    ids.size === 1
      ? 'all devices are on one file system: they protect from rot and lost files, not from a ' +
        'lost drive'
      : `${plural(present.length, 'device')} share ${plural(ids.size, 'file system')}: a lost ` +
        'drive takes several';
  return [warn('drives', text, 'give each its own drive: --devices, themis device replace')];
}
