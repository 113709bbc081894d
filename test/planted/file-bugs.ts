/** Bugs in files and uploads. */
import type { PlantedBug } from './run-planted.ts';

const model = { test: 'test/modules/files-model.test.ts', expects: 'no half file' };
const [append, change, store] = ['append', 'file-change', 'file-store'].map(
  (name) => `src/modules/files/${name}.ts`,
) as [string, string, string];

export const fileBugs: readonly PlantedBug[] = [
  {
    name: 'files: an overtaken append still writes its part',
    file: append,
    find: 'body.part(), { ifVersion: version })',
    replace: 'body.part())',
    ...model,
  },
  {
    name: 'files: an overtaken append still writes the record',
    file: append,
    find: 'value: record, ifVersion: version }',
    replace: 'value: record }',
    ...model,
  },
  {
    name: 'files: a broken append completes its upload',
    file: append,
    find: 'hasEnded: body.failure === null',
    replace: 'hasEnded: true',
    ...model,
  },
  {
    name: 'files: the unfinished part of a deleted upload stays',
    file: store,
    find: 'parts.length + 1)',
    replace: 'parts.length)',
    ...model,
  },
  {
    name: 'files: a copy does not count as a name',
    file: change,
    find: 'isMoved ? 0 : 1',
    replace: '0',
    ...model,
  },
  {
    name: 'files: a repeated transaction reads its stream again',
    file: 'src/modules/files/file-arguments.ts',
    find: 'shortStreams.getOrInsertComputed(body, read)',
    replace: 'read()',
    ...model,
  },
  {
    name: 'files: an open file reads the newest parts',
    file: 'src/modules/files/readable-file.ts',
    find: '{ ...range, snapshot }',
    replace: 'range',
    ...model,
  },
];
