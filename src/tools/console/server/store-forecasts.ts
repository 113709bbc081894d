/** The consequences of actions on a store's data, in every form of store. */
import type { Themis } from '../../../api/database/index.ts';
import { openQueue } from '../../../modules/queue/index.ts';
import { codeOf } from '../../../runtime/base/index.ts';
import type { FileSystem } from '../../../runtime/io/index.ts';
import type { ActionForecast, RetryAction, StoreAction } from '../model.ts';
import { counted, numbered } from '../phrases.ts';
import { inApplication } from './applications.ts';
import type { ConsoleTarget } from './target.ts';
import { previewOf } from './value-text.ts';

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
      return inApplication(target, action.application, (store) => ofResume(action.id, store));
    case 'retry':
      return inApplication(target, action.application, (store) => ofRetry(action, store));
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
  const transaction = await target.withStore((store) => store.transactions.get(id));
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

async function ofResume(id: string, store: Themis): Promise<ActionForecast> {
  const saga = await store.sagas.get(id);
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

async function ofRetry({ queue: name, id }: RetryAction, store: Themis): Promise<ActionForecast> {
  const queue = openQueue(store, name);
  const [other, failed] = await Promise.all([queue.get(id), queue.failed.get(id)]);
  const named = { ...unhindered, title: `Retry job ${id}`, words: ['queue', 'retry', name, id] };
  if (failed === undefined) return { ...named, refusal: 'No failed job has this id.' };
  if (other !== undefined) {
    return { ...named, refusal: 'Another job has this id; let it end, or remove it.' };
  }
  return {
    ...named,
    effects: [
      `The job goes to the end of its priority in ${name}, with all its attempts anew.`,
      'Its handler runs again from the start.',
    ],
    warnings: [`It fails again unless the cause is removed: ${previewOf(failed.error)}`],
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
  const contents = contentsOf(fileSystem, folder);
  if (typeof contents === 'string') return { ...named, refusal: contents };
  const replaced =
    'The folder is not empty. An earlier backup in it is replaced when the new one is complete; a folder with other contents is refused.';
  return {
    ...named,
    effects: [
      `Copies a snapshot of the whole store to ${folder} on the machine that runs this console.`,
      'Clients go on meanwhile. Ending the console cancels the backup.',
    ],
    warnings: contents.length > 0 ? [replaced] : [],
  };
}

/** The names in a folder, none for an absent one; or the reason why it cannot be used. */
function contentsOf(fileSystem: FileSystem, folder: string): readonly string[] | string {
  try {
    const kind = fileSystem.stat(folder)?.kind;
    if (kind === undefined) return [];
    return kind === 'directory' ? fileSystem.list(folder) : 'This is no folder.';
  } catch (error) {
    if (codeOf(error) === 'ENOTDIR') return 'A part of this path is a file; choose another folder.';
    return `The console cannot read this folder (${codeOf(error)}); choose another one.`;
  }
}
