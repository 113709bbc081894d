/**
 * watch: the changes of a store, read from the logs of its shards.
 * Invariants: a watch gives each commit of its range once, in the order of its shard.
 */

export type {
  ChangeFeed,
  ChangeFollower,
  FeedPosition,
  FollowedPage,
  SpanEdit,
} from './change-feed.ts';
export {
  type ChangePage,
  ChangePageBuilder,
  changesGone,
  changesIn,
  commandsIn,
  commitsOf,
  isChangeOf,
  isOfTerritory,
  PageCommands,
  packPage,
  pageWithin,
  putsLarge,
  unpackPage,
} from './change-page.ts';
export type { CommitStream, RawCommit } from './change-stream.ts';
export type { RawChange } from './shared-changes.ts';
export { SpanIndex } from './span-index.ts';
export {
  positionInvalid,
  readPosition,
  soleShard,
  type Versions,
} from './watch-position.ts';
export {
  logsOfOne,
  type StartVersions,
  type WatchedLogs,
  type WatchStart,
} from './watched-logs.ts';
export type { HistoryKeeper } from './watched-values.ts';
export { type StoreWatches, Watches, type WatchSince } from './watches.ts';
