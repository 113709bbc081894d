/** The public way to make this process a node. */
import type { NodeOptions, RunningNode } from '../../cluster/member/index.ts';
import { type HttpApi, requireSyncs, workingFolder } from '../../runtime/io/index.ts';
import { absolute, warmNodeThreads, wholePaths } from '../../store/core/index.ts';

/** By running node: creates its admin API for an HTTP server on `httpHost`. Not public. */
export const adminApis = new WeakMap<RunningNode, (httpHost: string) => HttpApi>();

/**
 * Starts a node in this process, and resolves when it listens; `whenReady` resolves when it serves.
 *
 * Errors: THEMIS_CONFIG_INVALID, THEMIS_CERTIFICATE_INVALID, THEMIS_FOLDER_INVALID,
 * THEMIS_FORMAT_NEWER, THEMIS_RESTORE_UNFINISHED, LEVEL_LOCKED when the folder is in use,
 * THEMIS_PORT_UNAVAILABLE.
 */
export async function startNode(options: NodeOptions): Promise<RunningNode> {
  const own = withWholePaths(options);
  const folder = workingFolder();
  if (typeof own?.directory === 'string') warmNodeThreads(own.directory);
  requireSyncs();
  // Loaded lazily: embedded stores need no gRPC.
  const { startWithSockets } = await import('./start-with-sockets.ts');
  const { running, adminApi } = await startWithSockets(own, folder);
  adminApis.set(running, adminApi);
  return running;
}

/** Copies the options with absolute paths: the caller may change either. Validation comes later. */
function withWholePaths(options: NodeOptions): NodeOptions {
  if (typeof options !== 'object' || options === null) return options;
  const { directory, peers, certificates, engine, fenceAgent, fenceOptions } = options;
  // Without a slash it is a name on the PATH.
  const isPath = typeof fenceAgent === 'string' && fenceAgent.includes('/');
  return {
    ...options,
    directory: absolute(directory),
    certificates: certificates && absolute(certificates),
    ...(Array.isArray(peers) ? { peers: [...peers] } : {}),
    ...(engine === undefined ? {} : { engine: wholePaths(engine) }),
    ...(isPath ? { fenceAgent: absolute(fenceAgent) } : {}),
    ...(fenceOptions === undefined ? {} : { fenceOptions: absolute(fenceOptions) }),
  };
}
