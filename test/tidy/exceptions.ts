/**
 * The one table of exceptions to the rules of this folder. Every line has a reason; a line that
 * no longer excuses anything fails the tidy test.
 */
export type Rule =
  'size' | 'banned' | 'dead' | 'dropped' | 'message' | 'unused-export' | 'export-star';

export interface Exception {
  readonly rule: Rule;
  /** A path, or `path#name` where the rule is about a name in it. */
  readonly subject: string;
  readonly reason: string;
}

const applicationErrors = 'it may be a TypeError of the application, which is no defect of Themis';

export const exceptions: readonly Exception[] = [
  {
    rule: 'export-star',
    subject: 'src/runtime/config/index.ts',
    reason: 'limits are one namespace: `limits.keyBytesMax` reads better than forty names',
  },
  {
    rule: 'banned',
    subject: 'src/api/database/encodings.ts',
    reason: "`Buffer<any>` fits the web's APIs when read, and takes every Buffer when written",
  },
  {
    rule: 'banned',
    subject: 'src/modules/collection/types.ts',
    reason: 'a migration gets `any`: a program may give old records any type of its own, or none',
  },
  {
    rule: 'banned',
    subject: 'src/api/level/coded-errors.ts',
    reason:
      "a closed or busy object fails with Level's plain error, as in abstract-level's own code",
  },
  {
    rule: 'banned',
    subject: 'src/runtime/config/cgroup-memory.ts',
    reason: 'the limits follow the memory, and are constants before any file system is injected',
  },
  {
    rule: 'size',
    subject: 'src/runtime/base/errors.ts',
    reason: 'a registry reads as a table: one line for a code, its traits and when it is raised',
  },
  {
    rule: 'dropped',
    subject: 'src/runtime/base/promises.ts',
    reason: `the owner of a Deferred and the caller of a queue get the error; ${applicationErrors}`,
  },
  {
    rule: 'dropped',
    subject: 'src/api/level/callback-scopes.ts',
    reason: `the callback and its transaction get the error; ${applicationErrors}`,
  },
  {
    rule: 'dropped',
    subject: 'src/api/database/counted-calls.ts',
    reason: `the reader of the stream gets the error; ${applicationErrors}`,
  },
  {
    rule: 'dropped',
    subject: 'src/protocols/saga/coordinator.ts',
    reason: `the function of the step, or the step, gets the error; ${applicationErrors}`,
  },
  {
    rule: 'message',
    subject: 'src/store/core/folder/migration-steps.ts',
    reason: 'the first form of the marker is only a sentence',
  },
  {
    rule: 'message',
    subject: 'src/storage/tables/classic-errors.ts',
    reason: 'the edge to classic-level, whose errors have no fields',
  },
  {
    rule: 'message',
    subject: 'src/runtime/io/objects/object-bucket.ts',
    reason: "wording only: the advice that is added to a server's own words",
  },
  {
    rule: 'message',
    subject: 'src/runtime/pool/outcome.ts',
    reason: 'wording only: a code is not printed twice',
  },
  {
    rule: 'message',
    subject: 'src/tools/cli/failure.ts',
    reason: 'wording only: a code or a cause is not printed twice',
  },
  {
    rule: 'message',
    subject: 'src/tools/cli/usage.ts',
    reason: 'wording only: commander names an unknown command only in its message',
  },
];
