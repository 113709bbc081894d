/**
 * Histories as text, a transaction a line: `0-3 p1 x+1 y=[1 2] aborted`. First when it was invoked
 * and returned, then its process; without them, all are at once and each is a process of its own.
 */
import { must } from '../../../../src/runtime/base/index.ts';
import type {
  ListStep,
  RecordedTransaction,
} from '../../../../src/tools/checker/isolation/transactions.ts';

const line = /^(?:(\d+)(?:-(\d+))? )?(?:p(\d+) )?(.*?)(?: (aborted|unknown))?$/;

export function historyOf(lines: readonly string[]): RecordedTransaction[] {
  return lines.map((text, at) => {
    const [, invoked = '0', returned, process, steps = '', end] = must(line.exec(text), text);
    const outcome = end === 'aborted' || end === 'unknown' ? end : 'committed';
    const latest = outcome === 'unknown' ? Number.POSITIVE_INFINITY : 99;
    return {
      process: process === undefined ? 100 + at : Number(process),
      steps: [...steps.matchAll(/(\w+)(?:\+(\d+)|=\[([\d ]*)\])/g)].map(stepOf),
      outcome,
      invokedAt: Number(invoked),
      returnedAt: returned === undefined ? latest : Number(returned),
    };
  });
}

function stepOf([, key = '', value, list = '']: RegExpExecArray): ListStep {
  if (value !== undefined) return { f: 'append', key, value: Number(value) };
  return { f: 'read', key, list: list.split(' ').filter(Boolean).map(Number) };
}
