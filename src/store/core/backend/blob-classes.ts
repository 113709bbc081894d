/** The code of large values, which a store without them does not load. */
export { BlobStore, DeviceRepair } from '../../../storage/blob/index.ts';
export { DeviceSet } from '../../../storage/device/index.ts';
