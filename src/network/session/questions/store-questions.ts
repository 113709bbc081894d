/** Rare calls about a whole store. They share the method `ask`, and travel as JSON. */

import { featureLevel } from '../../../protocols/metadata/index.ts';
import { keyOf } from '../../../protocols/transaction/index.ts';
import { ThemisError } from '../../../runtime/base/index.ts';
import { checkEventQuery, type EventQuery } from '../../../runtime/events/index.ts';
import { type FramePort, packageVersion } from '../../../runtime/io/index.ts';
import { checkedQuestion, type SloQuestion } from '../../../runtime/slo/index.ts';
import type { PublicStore } from '../../../store/contract/index.ts';
import { greetCaller, restCaller } from './command-callers.ts';
import { answerUnfinished } from './unfinished-of.ts';

export interface Greeting {
  /** The package version. */
  readonly version: string;
  /** See feature-level.ts. Releases before 0.6.0 send none. */
  readonly featureLevel?: number;
  readonly process: number;
  /** The process exits when its work is done. */
  readonly isCommand: boolean;
  /** How long that process has run. */
  readonly ageMs: number;
  /** See StoreWatches. */
  readonly storeId: string | null;
  /** The encoded slot map of a store with replicas, in Base64. */
  readonly slots?: string | undefined;
  /** Absent unless the store was opened with `shared`. `version` is committed. */
  readonly sharing?: Sharing & { readonly version: number };
}

export interface CallerTraits {
  readonly isReader?: boolean;
  /** A command or a script, which cannot go on at the next owner. */
  readonly isAttached?: boolean;
}

/** How the owner of a shared folder has opened it. */
export interface Sharing {
  /** Differs for each open. */
  readonly id: string;
  /** The options of the store that differ from their defaults. */
  readonly settings: Readonly<Record<string, unknown>>;
}

/** The owner of a shared folder, for the connections that it serves. */
export interface SharedOwner {
  readonly sharing: Sharing;
  /** While the owner is about to leave, the answer to a call that takes a pin waits for this. */
  readonly gate: Promise<void> | null;
  /** The connections of attached callers. While there is one, an idle owner does not hand over. */
  readonly attached: Set<object>;
  /** Called when a writer connects. True if the owner only reads, and so begins to leave. */
  yieldsToWriter(): boolean;
  noteBusy(connection: object, isOwn: boolean): void;
  /** The owner does not leave while this erasure may drop the receipts of unanswered writes. */
  stayFor(erasure: Promise<void>): void;
}

type QuestionHandler = (
  store: PublicStore,
  argument: never,
  connection: { readonly port: FramePort; readonly owner: SharedOwner | undefined },
) => Promise<unknown>;

/** The argument and the answer of each handler travel as they are: released ones never change. */
export const questions = {
  greet: async (
    store,
    { isReader, isAttached, level = 0 }: CallerTraits & { level?: number },
    { port, owner },
  ): Promise<Greeting> => {
    const { storeId } = store.watches;
    const own = { version: packageVersion(), featureLevel, process: process.pid, storeId };
    const map = store.servedLeaders?.slots?.encode();
    const slots = map && Buffer.from(map).toString('base64');
    if (owner === undefined) return { ...own, slots, ...greetCaller(port) };
    // Such a handle would become the owner sooner or later, and then fail those of this release.
    if (level < featureLevel) {
      const message = `Process ${process.pid} shares the store with a later Themis. Upgrade this program.`;
      throw new ThemisError('THEMIS_UPGRADE_NEEDED', message);
    }
    if (isAttached === true) owner.attached.add(port);
    const { version } = await store.changes({});
    // The handles of every release wait for the end of a command.
    const isCommand = isReader !== true && owner.yieldsToWriter();
    return { ...own, isCommand, ageMs: 0, sharing: { ...owner.sharing, version } };
  },
  /** A shared handle has made calls. `isOwn`: it is the handle of the owner. */
  busy: async (_, { isOwn }: { isOwn: boolean }, { port, owner }) => {
    owner?.noteBusy(port, isOwn);
    return null;
  },
  /** Answers after this delay, unless the process is ending. */
  rest: (_, { ms }: { ms: number }, { port }) => restCaller(port, ms),
  status: async (store) => store.status(),
  health: async (store) => store.health(),
  events: (store, query: EventQuery) => store.events(checkEventQuery(query)),
  metrics: (store) => store.metrics(),
  observe: (store, question: SloQuestion) => {
    return store.observe({ ...checkedQuestion(question), withCalls: question.withCalls === true });
  },
  /** The bounds of the range are Latin-1. */
  runRecords: async ({ watches }, bounds: Record<string, string>) => {
    const range = Object.entries(bounds).map(([name, key]) => [name, keyOf(key)]);
    return (await watches.runRecords?.(Object.fromEntries(range))) ?? [];
  },
  takeSnapshot: (store) => store.takeSnapshot().then(() => null),
  erase: (store, _: Record<string, never>, { owner }) => {
    const erasure = store.erase();
    owner?.stayFor(erasure);
    return erasure.then(() => null);
  },
  compareReplicas: async (store, { shard }: { shard: number | null }) =>
    (await store.compareReplicas?.(shard)) ?? [],
  blobs: async ({ blobs: { inUse, devices } }) => ({ inUse, devices }),
  addDevice: ({ blobs }, { path, isSpare }: { path: string; isSpare: boolean }) =>
    blobs.addDevice(path, isSpare),
  replaceDevice: ({ blobs }, { device, path }: { device: number; path: string }) =>
    blobs.replaceDevice(device, path),
  removeDevice: async ({ blobs }, { device }: { device: number }) => {
    await blobs.removeDevice(device);
    return null;
  },
  unfinished: answerUnfinished,
  resolveTransaction: (store, { id }: { id: string }) => store.unfinished.resolve(id),
} satisfies Record<string, QuestionHandler>;

export type QuestionName = keyof typeof questions;
/** An empty object for a handler that takes no argument. */
export type QuestionArgument<Name extends QuestionName> =
  Parameters<(typeof questions)[Name]> extends [unknown, infer Argument, ...unknown[]]
    ? Argument
    : Record<string, never>;
export type QuestionAnswer<Name extends QuestionName> = Awaited<
  ReturnType<(typeof questions)[Name]>
>;
