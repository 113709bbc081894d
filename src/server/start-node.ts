/** The public way to make this process a node. */
import type { NodeOptions, RunningNode } from '../cluster/index.js';

/**
 * Starts a node in this process, and resolves when it listens; `whenReady` resolves when it serves.
 *
 * Errors: THEMIS_CONFIG_INVALID, THEMIS_CERTIFICATE_INVALID, THEMIS_FOLDER_INVALID,
 * THEMIS_FORMAT_NEWER, LEVEL_LOCKED when the folder is in use, THEMIS_PORT_UNAVAILABLE.
 */
export async function startNode(options: NodeOptions): Promise<RunningNode> {
  // Loaded lazily: embedded stores need no gRPC.
  const { startWithSockets } = await import('./start-with-sockets.js');
  return startWithSockets(options);
}
