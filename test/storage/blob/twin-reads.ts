/** The addon's reads, done over the files of twin devices when the test says so. */
import { must } from '../../../src/runtime/base/index.ts';
import type { FileSystem } from '../../../src/runtime/io/index.ts';
import { product } from '../../../src/runtime/kernel/galois-field.ts';
import {
  type FragmentReads,
  fragmentRowNumbers,
  portableKernel as kernel,
} from '../../../src/runtime/kernel/index.ts';
import { FragmentReader, type VolumeExtent } from '../../../src/storage/device/index.ts';
import type { ExpectedFragment } from '../../../src/storage/device/judge-fragment.ts';

export interface TwinRead {
  readonly rows: number;
  readonly rebuilds: number;
  run(): void;
}

interface Row {
  readonly place: VolumeExtent;
  readonly target: number;
  readonly at: number;
  readonly bytes: number;
  readonly expected: ExpectedFragment;
}

export class TwinReads implements FragmentReads {
  /** What was asked for and not run yet. */
  readonly held: TwinRead[] = [];
  /** Files by number; closed ones are gone. */
  readonly volumes = new Map<number, string>();
  /** How many were opened. */
  opened = 0;
  readonly #fileSystem: FileSystem;

  constructor(fileSystem: FileSystem) {
    this.#fileSystem = fileSystem;
  }

  open(path: string): number {
    this.opened += 1;
    this.volumes.set(this.opened, path);
    return this.opened;
  }

  close(volume: number): void {
    must(this.volumes.get(volume), 'what is closed was open');
    this.volumes.delete(volume);
  }

  read(
    rows: Float64Array,
    rebuilds: Float64Array,
    clusterId: Uint8Array,
    targets: readonly Uint8Array[],
    done: (failed: readonly number[]) => void,
  ): void {
    const jobs = Array.from({ length: rows.length / fragmentRowNumbers }, (_, i) =>
      this.#rowOf(rows.slice(i * fragmentRowNumbers, (i + 1) * fragmentRowNumbers)),
    );
    const run = (): void => {
      this.held.splice(this.held.indexOf(read), 1);
      const failed = jobs.flatMap((job, i) => (this.#readRow(job, clusterId, targets) ? [] : [i]));
      rebuild(jobs, [...rebuilds], targets);
      done(failed);
    };
    const read = { rows: jobs.length, rebuilds: rebuilds.length, run };
    this.held.push(read);
  }

  /** Runs all that is held and what comes of it. */
  async runAll(): Promise<void> {
    await turns();
    while (this.held.length > 0) {
      for (const { run } of [...this.held]) run();
      await turns();
    }
  }

  #rowOf(numbers: Float64Array): Row {
    const column = (index: number): number => must(numbers[index], 'a number of the row');
    const path = must(this.volumes.get(column(0)), 'a row names an open volume');
    return {
      place: { path, offset: column(1), bytes: 0 },
      target: column(2),
      at: column(3),
      bytes: column(4),
      expected: { blob: column(6), stripe: column(7), number: column(8), digest: column(9) },
    };
  }

  #readRow(
    { place, expected, target, at, bytes }: Row,
    clusterId: Uint8Array,
    targets: readonly Uint8Array[],
  ): boolean {
    const reader = new FragmentReader({ fileSystem: this.#fileSystem, kernel, clusterId });
    const memory = must(targets[target], 'a target of the call');
    const range = { from: 0, to: bytes };
    const { kind } = reader.read(place, expected, range, memory, at);
    reader.close();
    return kind === 'ok';
  }
}

function rebuild(rows: readonly Row[], numbers: number[], targets: readonly Uint8Array[]): void {
  while (numbers.length > 0) {
    const [first = 0, count = 0, lost = 0, target = 0] = numbers.splice(0, 4);
    const places = numbers.splice(0, lost);
    for (const place of places) {
      const coefficients = numbers.splice(0, count);
      for (let i = 0; i < (rows[first]?.bytes ?? 0); i++) {
        let sum = 0;
        for (const [j, coefficient] of coefficients.entries()) {
          const row = must(rows[first + j], 'a row of the call');
          sum ^= product(coefficient, targets[row.target]?.[row.at + i] ?? 0);
        }
        must(targets[target], 'a target of the call')[place + i] = sum;
      }
    }
  }
}

async function turns(): Promise<void> {
  for (let i = 0; i < 10; i++) await Promise.resolve();
}
