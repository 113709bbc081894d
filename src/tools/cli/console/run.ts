/** themis console: serves the page until a signal. */

import { harmless } from '../../../runtime/base/index.ts';
import { type ConsoleTarget, serveConsole } from '../../console/index.ts';
import { rangeOfWords } from '../collection/records.ts';
import type { CliContext } from '../common/command.ts';
import { untilSignal } from '../common/with-store.ts';
import { withTarget } from './targets.ts';

/** Calls to a cluster without a majority may hang for a long time. */
const closeMsMax = 10_000;

export function run(context: CliContext): Promise<void> {
  return withTarget(context, (target) => serve(context, target));
}

async function serve(context: CliContext, target: ConsoleTarget): Promise<void> {
  const { environment, settings, terminal, isJson, signal } = context;
  const announce = (lead: string, url: string): Promise<void> => {
    const text = isJson ? JSON.stringify({ url }) : `${lead}\n  ${terminal.style.bold(url)}`;
    return terminal.write(`${text}\n`);
  };
  const running = await serveConsole({
    clock: environment.clock,
    timers: environment.timers,
    fileSystem: environment.fileSystem,
    target,
    rangeOfWords,
    port: settings.number('port') ?? 0,
    signedIn: (url) => {
      // The console must keep running if the reader of stdout exits after the first URL.
      announce('A browser has signed in. For another one:', url).catch(harmless('nobody reads it'));
    },
  });
  try {
    await announce(`The console of ${target.location} runs until Ctrl-C. Open, once:`, running.url);
    await untilSignal(signal);
    environment.exitWithin(closeMsMax);
  } finally {
    await running.close();
  }
}
