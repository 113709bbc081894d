/** Builds the fence agent, which powers silent nodes off, from a node's options. */
import { basename, resolve } from 'node:path';
import { FenceAgent, type NodeOptions, type PowerPolicy } from '../../cluster/member/index.ts';
import { invalid } from '../../runtime/base/index.ts';
import { limits } from '../../runtime/config/index.ts';
import {
  type BackgroundFiles,
  findProgram,
  isWindows,
  programAt,
  type Timers,
} from '../../runtime/io/index.ts';

/** Null without an agent. Throws THEMIS_CONFIG_INVALID now, not when a node has failed. */
export async function powerPolicyOf(
  options: NodeOptions,
  deps: { readonly files: BackgroundFiles; readonly timers: Timers },
): Promise<PowerPolicy | null> {
  const { fenceAgent, fenceOptions, fenceDryRun = false } = options;
  if (fenceAgent === undefined) return null;
  if (isWindows) throw invalid('fenceAgent needs process groups, which Windows lacks.');
  const path = findProgram(fenceAgent);
  if (path === null) {
    const message = `The fence agent ${fenceAgent} is no executable file. Install it (Debian: fence-agents), or give its path.`;
    throw invalid(message);
  }
  const agent = new FenceAgent({
    ...deps,
    name: basename(path),
    run: programAt(path),
    optionsPath: fenceOptions === undefined ? null : resolve(fenceOptions),
    timeoutMs: Math.ceil((options.fenceTimeoutSeconds ?? limits.fenceTimeoutSeconds) * 1000),
  });
  await agent.readOptions();
  const afterMs = (options.fenceAfterSeconds ?? limits.fenceAfterSeconds) * 1000;
  return { agent, afterMs, isDryRun: fenceDryRun };
}
