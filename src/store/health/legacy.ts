/** The findings of a node up to release 0.2.0, which sends only sentences. */
import type { ReportedFinding } from '../contract/index.js';

/** Those releases write a shared problem as `Node 3: ...`, and one of the node's own with `its`. */
export function legacyFinding(text: string): ReportedFinding {
  const [, node, problem] = /^Node (\d+): (?!its )(.*)$/s.exec(text) ?? [];
  return problem ? { kind: 'shared', nodes: [Number(node)], problem } : { kind: 'sentence', text };
}
