/** The doctor's machine checks: Node.js, processors, memory, thread pool, kernel. */
import { availableParallelism } from 'node:os';
import { GiB, plural } from '../../../runtime/base/index.ts';
import { memoryBytes } from '../../../runtime/config/index.ts';
import {
  howToBuild,
  isAddonBroken,
  loadCodingKernel,
  loadKernel,
} from '../../../runtime/kernel/index.ts';
import type { CliContext } from '../common/command.ts';
import { bytesText } from '../text/units-text.ts';
import { type Finding, fail, good, warn } from './finding.ts';

const memoryBytesWarn = 1 * GiB;
const uvThreadsDefault = 4;

export function examineMachine(context: CliContext): Finding[] {
  const { env } = context.environment;
  return [
    good('Node.js', process.version),
    platformFinding(process.platform, process.arch),
    processorFinding(availableParallelism()),
    memoryFinding(memoryBytes),
    threadPoolFinding(env['UV_THREADPOOL_SIZE'], availableParallelism()),
    kernelFinding(context.settings.text('kernel')),
    coderFinding(context.settings.text('coder')),
  ];
}

/** Which kernel is active, and why not a better one. */
function kernelFinding(force: string | null): Finding {
  const { kernel, reason } = loadKernel({ force: force ?? undefined });
  if (force === null && isAddonBroken()) {
    return fail(
      'kernel',
      reason,
      'no store opens; install Themis again, or give --kernel portable',
    );
  }
  if (kernel.name.startsWith('addon/')) return good('kernel', reason);
  return warn(
    'kernel',
    reason,
    `checksums take more time, and reads do not verify LevelDB's blocks; ${howToBuild()}`,
  );
}

/** Which erasure coder is active, and why not a better one. */
function coderFinding(force: string | null): Finding {
  const { kernel, reason } = loadCodingKernel({ force: force ?? undefined });
  if (kernel.name.startsWith('addon/')) return good('coder', reason);
  return warn('coder', reason, `large values take more time; ${howToBuild()}`);
}

export function platformFinding(platform: string, arch: string): Finding {
  const text = `${platform} ${arch}`;
  if (['linux', 'darwin', 'win32'].includes(platform)) return good('platform', text);
  return fail('platform', text, 'Themis needs Linux, macOS or Windows');
}

export function processorFinding(count: number): Finding {
  const text = `${plural(count, 'processor')} for this process`;
  if (count > 1) return good('processors', text);
  return warn('processors', text, 'log and state threads take turns with your code; give it two');
}

export function memoryFinding(bytes: number): Finding {
  const text = `${bytesText(bytes)} for this process`;
  if (bytes >= memoryBytesWarn) return good('memory', text);
  return warn('memory', text, 'the ring and the caches want 256 MiB; 1 GiB is comfortable');
}

/** LevelDB's reads run in libuv's pool; it cannot grow after the process has started. */
export function threadPoolFinding(setting: string | undefined, processors: number): Finding {
  const threads = setting === undefined ? uvThreadsDefault : Number(setting);
  const text = `libuv has ${plural(threads, 'thread')} for asynchronous reads`;
  if (!(threads >= 1)) {
    return fail('thread pool', `UV_THREADPOOL_SIZE is "${setting}"`, 'set it to a number from 4');
  }
  if (threads >= Math.min(processors, uvThreadsDefault)) return good('thread pool', text);
  return warn('thread pool', text, 'set UV_THREADPOOL_SIZE to the number of processors or more');
}
