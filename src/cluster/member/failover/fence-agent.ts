/**
 * A fence agent of ClusterLabs: a program that reads `name=value` lines on its standard input. It
 * exits with 0 for success; for the action `status`, 0 means on and 2 means off.
 */

import type { NodeRecord } from '../../../protocols/metadata/index.ts';
import { decodeFileText, invalid, messageOf } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { BackgroundFiles, ProgramEnd, RunProgram, Timers } from '../../../runtime/io/index.ts';
import {
  agentInput,
  defaultFenceOptions,
  type FenceOptions,
  parseFenceOptions,
} from './fence-options.ts';

export interface FenceAgentDeps {
  /** The program's name, for messages. */
  readonly name: string;
  readonly run: RunProgram;
  /** Absolute; null for the default options. */
  readonly optionsPath: string | null;
  readonly files: BackgroundFiles;
  readonly timers: Timers;
  /** The time limit of each action. */
  readonly timeoutMs: number;
}

export type AgentAnswer =
  | { readonly kind: 'done'; readonly isOff: boolean }
  /** `why` is a sentence without its period. */
  | { readonly kind: 'failed'; readonly why: string };

const offCode = 2;

export class FenceAgent {
  readonly #deps: FenceAgentDeps;

  constructor(deps: FenceAgentDeps) {
    this.#deps = deps;
  }

  get name(): string {
    return this.#deps.name;
  }

  /** Read for each use, so that a new node needs no restart. Throws THEMIS_CONFIG_INVALID. */
  async readOptions(): Promise<FenceOptions> {
    const { optionsPath: path, files } = this.#deps;
    if (path === null) return defaultFenceOptions;
    const unreadable = (why: string): never => {
      throw invalid(`The fence options in ${path} cannot be read: ${why}.`);
    };
    const text = await files
      .read(path, limits.fenceOptionsBytesMax)
      .then((bytes) => bytes && decodeFileText(bytes))
      .catch((error: unknown) => unreadable(messageOf(error)));
    return parseFenceOptions(path, text ?? unreadable('there is no such file'));
  }

  /** Throws THEMIS_CONFIG_INVALID unless the options name this node alone. */
  async inputFor(target: NodeRecord, nodes: readonly NodeRecord[]): Promise<string> {
    return agentInput(await this.readOptions(), target, nodes);
  }

  /** A timeout is a failure, although the action may have taken effect. */
  async call(action: 'off' | 'status', input: string, signal: AbortSignal): Promise<AgentAnswer> {
    const { name, run, timers, timeoutMs } = this.#deps;
    const late = new AbortController();
    const timer = timers.after(timeoutMs, () => late.abort());
    const end = await run(`action=${action}\n${input}`, AbortSignal.any([signal, late.signal]));
    timer.cancel();
    if (
      end.kind === 'exited' &&
      (end.code === 0 || (action === 'status' && end.code === offCode))
    ) {
      return { kind: 'done', isOff: action === 'off' || end.code === offCode };
    }
    if (signal.aborted) return { kind: 'failed', why: String(signal.reason) };
    const ending = end.kind === 'failed' ? end.why : `exited with ${end.code}`;
    const how = late.signal.aborted ? `did not end within ${timeoutMs / 1000} s` : ending;
    return { kind: 'failed', why: `${name} (${action}) ${how}${outputOf(end, input)}` };
  }
}

/** Masks secrets: agents print the options that they reject and the commands that they run. */
function outputOf(end: ProgramEnd, input: string): string {
  let { output = '' } = end;
  for (const [, secret = ''] of input.matchAll(
    /^[\w-]*(?:pass|secret|token|key|community)[\w-]*=(.+)$/gm,
  )) {
    output = output.replaceAll(secret, '***');
  }
  return output === '' ? '' : `: ${output.replace(/\s+/g, ' ')}`;
}
