/** Stands for devices where a store has none of its own. */
import { ThemisError } from '../../runtime/base/index.ts';
import type { BlobSource } from '../contract/index.ts';

async function refuseWork(): Promise<never> {
  const message =
    'The nodes of a cluster look after their devices themselves, and health() tells how they ' +
    'are. Devices are chosen in stores without replicas only.';
  throw new ThemisError('THEMIS_CONFIG_INVALID', message);
}

export const noDevices: Omit<BlobSource, 'inUse' | 'readStream' | 'repair'> = {
  devices: [],
  addDevice: refuseWork,
  replaceDevice: refuseWork,
  removeDevice: refuseWork,
};
