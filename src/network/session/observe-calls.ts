/** Calls about the measurements of a node: both ends. */

import { addSagaCounts, type SagaCount, type SagaMeter } from '../../protocols/saga/index.js';
import { codeOf, isThemisError, must, ThemisError } from '../../runtime/base/index.js';
import { jsonBody } from '../../runtime/codec/index.js';
import {
  type CallMeter,
  callKinds,
  checkedGivenUp,
  checkedQuestion,
  type Measurements,
  type Observable,
  type SloQuestion,
} from '../../runtime/slo/index.js';
import type { Caller, Handlers } from '../frames/index.js';
import { inTime, type Patience } from './ask-nodes.js';
import { methods } from './calls.js';
import type { RemoteNode } from './remote-node.js';

export interface MeasuredEngine {
  readonly monitor: Observable & { readonly calls: Pick<CallMeter, 'gaveUp'> };
  readonly sagaMeter: SagaMeter;
}

/** Nodes that an error names. */
const reasonsMax = 5;

export function observeHandlers(engine: () => MeasuredEngine): Handlers {
  return {
    [methods.observe]: async (body) => {
      const question = checkedQuestion(body.json());
      return jsonBody(await engine().monitor.observe(question));
    },
    [methods.countSagas]: async (body) => addSagaCounts(engine().sagaMeter, body.json()),
    [methods.countGivenUp]: async (body) => {
      const { calls } = engine().monitor;
      for (const [kind, count] of checkedGivenUp(body.json()).entries()) calls.gaveUp(kind, count);
    },
  };
}

/** Merges the answers of the nodes that give one. Throws the first error if none does. */
export async function askNodes(
  nodes: readonly RemoteNode[],
  { silent: known = [], ...question }: SloQuestion,
  patience: Patience,
): Promise<Measurements> {
  const asked = nodes.map(async (node): Promise<Measurements> => {
    const before = known.filter((one) => one.node === node.number);
    if (before.length > 0) return { answers: [], silent: before };
    try {
      const answer = callJson(node.caller(), methods.observe, question);
      return (await inTime(answer, patience)) as Measurements;
    } catch (error) {
      if (!isThemisError(error)) throw error;
      const isOld = lacksCall(error);
      const code = isOld ? 'THEMIS_CALL_UNKNOWN' : error.code;
      const why = isOld ? 'its version of Themis has none; upgrade it.' : error.message;
      const message = `Its measurements are missing: ${why}`;
      return { answers: [], silent: [{ node: node.number, code, message }] };
    }
  });
  const all = await Promise.all(asked);
  const answers = all.flatMap((one) => one.answers).sort((a, b) => a.node - b.node);
  const silent = all.flatMap((one) => one.silent);
  if (answers.length > 0) return { answers, silent };
  const { code } = must(silent[0], 'a cluster has a node');
  const whys = silent.slice(0, reasonsMax).map(({ node, message }) => `Node ${node}: ${message}`);
  throw new ThemisError(code, `No node gave measurements. ${whys.join(' ')}`);
}

export async function sendSagaCounts(
  node: RemoteNode,
  events: readonly SagaCount[],
): Promise<void> {
  await callJson(node.caller(), methods.countSagas, events);
}

/** Tries the connected nodes in turn, or else all: see GivenUpCalls. */
export function givenUpSender(nodes: () => readonly RemoteNode[]) {
  let failures = 0;
  return async (): Promise<(counts: readonly number[]) => Promise<void>> => {
    const connected = nodes().filter(({ state }) => state !== 'closed');
    const among = connected.length > 0 ? connected : nodes();
    const node = must(among[failures++ % among.length], 'a cluster has a node');
    const send = async (counts: readonly number[]): Promise<void> => {
      await callJson(node.caller(), methods.countGivenUp, counts);
    };
    // A node that is starting answers other calls, but takes no counts yet.
    await send(callKinds.map(() => 0)).catch((error: unknown) => {
      if (!lacksCall(error)) throw error;
    });
    failures--;
    return send;
  };
}

/** Released nodes have no right for a call that they lack. */
function lacksCall(error: unknown): boolean {
  return ['THEMIS_CALL_UNKNOWN', 'THEMIS_PERMISSION_DENIED'].includes(codeOf(error) ?? '');
}

function callJson(caller: Caller, method: number, argument: unknown): Promise<unknown> {
  caller.begin(method).rest(Buffer.from(JSON.stringify(argument)));
  return caller.read((answer) => answer?.json());
}
