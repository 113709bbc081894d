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
} from './change-feed.js';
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
} from './change-page.js';
export type { CommitStream, RawCommit } from './change-stream.js';
export type { RawChange } from './shared-changes.js';
export { SpanIndex } from './span-index.js';
export {
  positionInvalid,
  readPosition,
  soleShard,
  type Versions,
} from './watch-position.js';
export {
  logsOfOne,
  type StartVersions,
  type WatchedLogs,
  type WatchStart,
} from './watched-logs.js';
export type { HistoryKeeper } from './watched-values.js';
export { type StoreWatches, Watches, type WatchSince } from './watches.js';
