/**
 * CRC32C in every tier that runs here, and in other packages: small calls, where the price of
 * calling counts, and large ones, where the bytes do.
 */
import path from 'node:path';
import { pathToFileURL } from 'node:url';
import { assert, KiB, MiB } from '../../src/runtime/base/index.ts';
import { packageFolder } from '../../src/runtime/io/index.ts';
import { loadKernel } from '../../src/runtime/kernel/index.ts';
import { naiveKernel } from '../../src/runtime/kernel/naive.ts';
import { createRandomSource, type Row, rowsOf, runInTurns, sampleOf } from '../harness/index.ts';
import { consume } from './micro-suite.ts';

export interface ChecksumPeer {
  readonly name: string;
  /** CRC32C of all of `bytes`, continuing from `seed`. */
  crc32c(bytes: Uint8Array, seed: number): number;
}

export interface ChecksumOptions {
  /** Time for each size, all contestants and rounds together. */
  readonly durationMs: number;
  readonly rounds: number;
  /** Packages to compare with; one that cannot be loaded is a note. */
  readonly peers: readonly (() => Promise<ChecksumPeer>)[];
}

/** Bytes per call. */
const sizes = [16, 128, 1 * KiB, 64 * KiB, 1 * MiB];

export function loadAwsCrt(): Promise<ChecksumPeer> {
  return import(pathToFileURL(path.join(packageFolder, 'bench', 'peers', 'aws-crt.mjs')).href);
}

export async function measureChecksums({ durationMs, rounds, peers }: ChecksumOptions) {
  const contestants = loadKernel()
    .tiers.filter((name) => name !== naiveKernel.name)
    .map((name): ChecksumPeer => {
      const { kernel } = loadKernel({ force: name });
      return { name, crc32c: (bytes, seed) => kernel.crc32c(bytes, 0, bytes.length, seed) };
    });
  const subject = contestants[0]?.name ?? '';
  const loaded = await Promise.allSettled(peers.map((load) => load()));
  const found = loaded.flatMap((one) => (one.status === 'fulfilled' ? [one.value] : []));
  const notes =
    found.length === loaded.length
      ? []
      : ['aws-crt skipped: not installed; npm run bench:peers installs it'];
  contestants.push(...found);
  const sampleMs = durationMs / (rounds * contestants.length);
  const rows: Row[] = [];
  for (const size of sizes) {
    const random = createRandomSource(1);
    const bytes = Uint8Array.from({ length: size }, () => random.u32());
    const timed = contestants.map(({ name, crc32c }) => {
      const run = (calls: number): void => {
        let crc = 0;
        for (let i = 0; i < calls; i++) crc = crc32c(bytes, crc);
        consume(crc);
      };
      const hash = (): string => crc32c(bytes, 0).toString(16).padStart(8, '0');
      return { name, run: () => sampleOf({ name, run, hash }, sampleMs) };
    });
    const samples = await runInTurns(timed, { rounds });
    const hashes = [...samples].map(([name, [sample]]) => `${name} computes ${sample?.hash}`);
    const results = new Set([...samples.values()].flat().map(({ hash }) => hash));
    assert(results.size === 1, `one CRC32C of ${size} bytes: ${hashes.join(', ')}`);
    const parameters = { bytes: size };
    const durability = () => 'memory';
    const shared = { workload: 'crc32c', subject, bytesPerOperation: size };
    rows.push(...rowsOf({ ...shared, parameters, samples, durability }));
  }
  return { rows, notes };
}
