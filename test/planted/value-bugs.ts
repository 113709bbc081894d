/** Bugs of large values on devices that the simulator must find in its profile `values`. */
import type { SimulatedBug } from './find-by-seeds.ts';

const reader = 'src/storage/device/fragment-reader.ts';

export const valueBugs: readonly SimulatedBug[] = [
  {
    name: 'a read of a part of a fragment skips the digest of the manifest',
    profile: 'values',
    edits: [
      {
        file: reader,
        find: `const header = expectedHeader(this.#deps, this.#header, 0, expected);`,
        replace: `const isPart = range.from > 0;
            const header = expectedHeader(this.#deps, this.#header, 0, { ...expected, isPart });`,
      },
      {
        file: 'src/storage/device/judge-fragment.ts',
        find: `if (header.digest !== expected.digest) {`,
        replace: `if (header.digest !== expected.digest && !expected.isPart) {`,
      },
    ],
  },
];
