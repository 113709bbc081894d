/**
 * Validates the manifests in calls. Behind this edge, a manifest that cannot be decoded is damage.
 * Codecs cannot do it, because a checksum needs the node's kernel.
 */
import { isThemisError, malformed } from '../../../runtime/base/index.ts';
import type { Kernel } from '../../../runtime/kernel/index.ts';
import { decodeManifest } from '../../../storage/blob/index.ts';
import type { Handler, Handlers } from '../../frames/index.ts';
import { methodOf, targetsOf } from './table.ts';

/** Throws THEMIS_MESSAGE_INVALID, or THEMIS_FORMAT_NEWER. */
export function checkManifest(kernel: Kernel, manifest: Uint8Array): void {
  try {
    decodeManifest(kernel, manifest);
  } catch (error) {
    if (!isThemisError(error, 'THEMIS_STATE_CORRUPT')) throw error;
    throw malformed('The call names a large value by bytes that are no manifest.');
  }
}

/** Wraps the handlers of the rows that have an argument with `hasManifests`. */
export function checkingManifests(
  handlers: Handlers,
  check: (manifest: Uint8Array) => void,
): Handlers {
  const checking: Record<number, Handler> = {};
  for (const [number, handler] of Object.entries(handlers)) {
    const method = methodOf(Number(number));
    if (method?.takes.some(({ hasManifests }) => hasManifests) !== true) continue;
    checking[method.number] = (body) => {
      for (const target of targetsOf(method, body)) {
        if (target.kind === 'manifest') check(target.name as Uint8Array);
      }
      return handler(body);
    };
  }
  return { ...handlers, ...checking };
}
