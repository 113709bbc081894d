/** Stands for devices where a store has none of its own. */
import { ThemisError } from '../../runtime/base/index.js';
import { limits } from '../../runtime/config/index.js';
import type { BlobSource } from '../contract/index.js';

function refuseValue(): never {
  const message =
    `Here values travel in the log, up to ${limits.valueBytesMax} bytes; use a store that has ` +
    'devices for larger ones.';
  throw new ThemisError('THEMIS_VALUE_TOO_LARGE', message);
}

async function refuseWork(): Promise<never> {
  const message =
    'The nodes of a cluster look after their devices themselves, and health() tells how they ' +
    'are. Devices are chosen in stores without replicas only.';
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

export const noDevices: BlobSource = {
  inUse: false,
  devices: [],
  readStream: refuseValue,
  repair: refuseWork,
  addDevice: refuseWork,
  replaceDevice: refuseWork,
  removeDevice: refuseWork,
};
