/** The consequences of actions on a store's data, in every form of store. */
import type { FileSystem } from '../../../runtime/io/index.js';
import type { ActionForecast, StoreAction } from '../model.js';
import { counted, numbered } from '../phrases.js';
import type { ConsoleTarget } from './target.js';

const unhindered = { effects: [], warnings: [], refusal: null };

export function storeForecast(
  action: StoreAction,
  target: ConsoleTarget,
  fileSystem: FileSystem,
): Promise<ActionForecast> {
  switch (action.kind) {
    case 'repair':
    case 'scrub':
      return ofRepair(action.kind, target);
    case 'resolve':
      return ofResolve(action.id, target);
    case 'resume':
      return ofResume(action.id, target);
    case 'backup':
      return ofBackup(action.folder, target, fileSystem);
  }
}

async function ofRepair(kind: 'repair' | 'scrub', target: ConsoleTarget): Promise<ActionForecast> {
  const { shards, groups } = await target.health();
  const stopped = groups.flatMap(({ group, mayFail }) => (group !== 0 && mayFail < 0 ? group : []));
  const leftOut = `It leaves out ${numbered('shard', stopped)}, for want of a majority, and so ends as failed.`;
  const lost = shards.reduce((sum, shard) => sum + shard.documentsUnrecoverable, 0);
  const isScrub = kind === 'scrub';
  const unreadable = `${counted(lost, 'value')} cannot be rebuilt until missing devices or nodes are back.`;
  return {
    ...unhindered,
    title: isScrub ? 'Scrub all large values' : 'Repair large values',
    words: [kind],
    effects: [
      isScrub
        ? 'Reads every fragment of every large value at full speed, and verifies its checksum.'
        : 'Looks up the fragments of every large value in the index, without reading them.',
      'Rebuilds missing and damaged fragments from the others. No value changes.',
    ],
    warnings: [
      ...(isScrub ? ['Reads of large values are slower until it ends.'] : []),
      ...(stopped.length > 0 ? [leftOut] : []),
      ...(lost > 0 ? [unreadable] : []),
    ],
  };
}

async function ofResolve(id: string, target: ConsoleTarget): Promise<ActionForecast> {
  const transaction = await (await target.store()).transactions.get(id);
  const words = ['transaction', 'resolve', id];
  const named = { ...unhindered, title: `Resolve transaction ${id}`, words };
  if (transaction === undefined) return { ...named, refusal: 'This transaction has ended.' };
  const { state, protocol, home, shards } = transaction;
  const isByMajority = protocol === 'three-phase';
  // The home shard asks every participant whether it has logged its part.
  const isByAll = protocol === 'percolator' && state === 'preparing';
  const { groups } = await target.health();
  const deciding = isByMajority || isByAll ? shards : [home];
  const stopped = deciding.filter((shard) =>
    groups.some(({ group, isWritable }) => group === shard && !isWritable),
  );
  const blocking = isByMajority ? deciding.length / 2 : 1;
  const isBlocked = state !== 'committed' && stopped.length >= blocking;
  const decider = isByMajority ? 'A majority of its shards' : `Shard ${home}`;
  const condition = isByAll ? 'every shard has logged its part' : 'it has committed by then';
  const outcome =
    state === 'committed'
      ? 'It is committed: the remaining shards apply its writes.'
      : `${decider} decides: unless ${condition}, the transaction is aborted. A caller that still waits runs it again.`;
  return {
    ...named,
    effects: [
      outcome,
      `Its locks in ${numbered('shard', shards)} are freed; in a shard without a leader, once it has one.`,
    ],
    warnings: isBlocked
      ? [`Nothing is decided while ${numbered('shard', stopped)} cannot be written.`]
      : [],
  };
}

async function ofResume(id: string, target: ConsoleTarget): Promise<ActionForecast> {
  const saga = await (await target.store()).sagas.get(id);
  const named = { ...unhindered, title: `Resume saga ${id}`, words: ['saga', 'resume', id] };
  if (saga?.state !== 'parked') return { ...named, refusal: 'This saga is not parked.' };
  return {
    ...named,
    effects: [
      `The saga goes on at its step ${saga.step}, in a program that has registered ${saga.name}.`,
      'Steps that have ended are not repeated.',
    ],
    warnings: [`It parks again unless the cause is removed: ${saga.error}`],
  };
}

async function ofBackup(
  folder: string,
  target: ConsoleTarget,
  fileSystem: FileSystem,
): Promise<ActionForecast> {
  const named = { ...unhindered, title: `Back up to ${folder}`, words: ['backup', folder] };
  const stopped = (await target.health()).groups.filter(
    ({ isReadable, mayFail }) => !isReadable && mayFail < 0,
  );
  if (stopped.length > 0) {
    const advice = 'themis backup --dir reads the folder of a stopped node.';
    return { ...named, refusal: `Not every shard can be read now. ${advice}` };
  }
  const kind = fileSystem.stat(folder)?.kind ?? null;
  if (kind !== null && kind !== 'directory') return { ...named, refusal: 'This is no folder.' };
  const replaced =
    'The folder is not empty. An earlier backup in it is replaced when the new one is complete; a folder with other contents is refused.';
  return {
    ...named,
    effects: [
      `Copies a snapshot of the whole store to ${folder} on the machine that runs this console.`,
      'Clients go on meanwhile. Ending the console cancels the backup.',
    ],
    warnings: kind !== null && fileSystem.list(folder).length > 0 ? [replaced] : [],
  };
}
