/** The entry of a process that runs one step of the suite `size`. */
import { serveIsolated } from '../harness/index.ts';
import { openAndClose, openAndKeepWriting, openAndRest, type SizeStep, writeAll } from './run.ts';

serveIsolated((request, progress) => {
  const step = request as SizeStep;
  if (step.kind === 'write') return writeAll(step.store, step, progress);
  if (step.kind === 'open') return openAndClose(step.store, step.expected);
  if (step.kind === 'rest') return openAndRest(step.store, step.ms);
  return openAndKeepWriting(step.store, step.version);
});
