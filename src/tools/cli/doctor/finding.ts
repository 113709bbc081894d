/** One line of the doctor's report. */
export type Verdict = 'OK' | 'WARN' | 'FAIL';

export interface Finding {
  readonly topic: string;
  readonly verdict: Verdict;
  readonly text: string;
  /** The remedy; empty if none is needed. */
  readonly advice: string;
}

export function good(topic: string, text: string): Finding {
  return { topic, verdict: 'OK', text, advice: '' };
}

export function warn(topic: string, text: string, advice: string): Finding {
  return { topic, verdict: 'WARN', text, advice };
}

export function fail(topic: string, text: string, advice: string): Finding {
  return { topic, verdict: 'FAIL', text, advice };
}

/** The worst verdict among the findings. */
export function worst(findings: readonly Finding[]): Verdict {
  if (findings.some(({ verdict }) => verdict === 'FAIL')) return 'FAIL';
  return findings.some(({ verdict }) => verdict === 'WARN') ? 'WARN' : 'OK';
}
