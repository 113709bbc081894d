/** Asks nodes for their measurements, and sends them the counts of a client. */

import { isThemisError, must, ThemisError } from '../../../runtime/base/index.ts';
import { callKinds, type Measurements, type SloQuestion } from '../../../runtime/slo/index.ts';
import { methods } from '../calls/table.ts';
import { inTime, type Patience } from './ask-nodes.ts';
import type { RemoteNode } from './remote-node.ts';

/** Most nodes whose reasons one error names. */
const reasonsMax = 5;

/** Merges the measurements of the nodes that answer. Throws if no node answers. */
export async function askNodes(
  nodes: readonly RemoteNode[],
  { silent: known = [], ...question }: SloQuestion,
  patience: Patience,
): Promise<Measurements> {
  const failures: ThemisError[] = [];
  const asked = nodes.map(async (node): Promise<Measurements> => {
    const before = known.filter((one) => one.node === node.number);
    if (before.length > 0) return { answers: [], silent: before };
    try {
      const method = question.withCalls ? methods.observeCalls : methods.observe;
      const answer = node.caller().call(method, question);
      return await inTime(answer, patience);
    } catch (error) {
      if (!isThemisError(error)) throw error;
      failures.push(error);
      const message = `Its measurements are missing: ${error.message}`;
      return { answers: [], silent: [{ node: node.number, code: error.code, message }] };
    }
  });
  const all = await Promise.all(asked);
  const answers = all.flatMap((one) => one.answers).sort((a, b) => a.node - b.node);
  const silent = all.flatMap((one) => one.silent);
  if (answers.length > 0) return { answers, silent };
  const { code } = must(silent[0], 'a cluster has a node');
  const whys = silent.slice(0, reasonsMax).map(({ node, message }) => `Node ${node}: ${message}`);
  // The error has the hints of its cause, such as the sublevels of a confined client.
  const cause = failures.find((one) => one.code === code);
  throw new ThemisError(code, `No node gave measurements. ${whys.join(' ')}`, cause, cause?.hints);
}

/** Finds a node for the counts of GivenUpCalls. Each failure moves on to the next node. */
export function givenUpSender(nodes: () => readonly RemoteNode[]) {
  let failures = 0;
  return async (): Promise<(counts: readonly number[]) => Promise<void>> => {
    const connected = nodes().filter(({ state }) => state !== 'closed');
    const among = connected.length > 0 ? connected : nodes();
    const node = must(among[failures++ % among.length], 'a cluster has a node');
    // A node that is starting answers other calls, but takes no counts yet.
    await node.countGivenUp(callKinds.map(() => 0));
    failures--;
    return node.countGivenUp;
  };
}
