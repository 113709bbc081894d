/** Detects the null device, which systemd and `ssh -n` give a program as its stdin. */
import * as fs from 'node:fs';
import { devNull } from 'node:os';

/** Whether an open file is the null device. */
export function isNullDevice(descriptor: number): boolean {
  const nothing = fs.statSync(devNull, { throwIfNoEntry: false });
  const file = fs.fstatSync(descriptor);
  return file.isCharacterDevice() && file.rdev === nothing?.rdev;
}
