/** Node's permission model (`--permission`), under which no file can be made durable. */
import { fdatasyncSync } from 'node:fs';
import { codeOf, invalid } from '../../base/index.ts';

/** No process has this descriptor, so the trial touches no disk. */
const unusedDescriptor = 2 ** 31 - 1;

/** Throws THEMIS_CONFIG_INVALID if Node.js forbids syncs. Older versions of the model allow them. */
export function requireSyncs(): void {
  if (process.permission === undefined) return;
  try {
    fdatasyncSync(unusedDescriptor);
  } catch (error) {
    if (codeOf(error) !== 'ERR_ACCESS_DENIED') return;
    throw invalid(
      'Node.js disables fdatasync under --permission, and no flag allows it, so no write can be ' +
        'made durable. Start without --permission, or run `themis node` and connect().',
    );
  }
}

/** Throws THEMIS_CONFIG_INVALID if Node.js forbids connections, which no retry would change. */
export function requireNetwork(): void {
  if (process.permission?.has('net') !== false) return;
  throw invalid(
    'connect needs the network, which --permission of Node.js forbids. Add --allow-net.',
  );
}
