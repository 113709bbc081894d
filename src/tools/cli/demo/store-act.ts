/**
 * Act 1: stores files, a small record about each, and large values of several MiB, durably and
 * concurrently. The ledger records every acknowledgement.
 */
import { join } from 'node:path';
import type { Themis } from '../../../api/database/index.ts';
import { countText, inParallel, MiB, plural } from '../../../runtime/base/index.ts';
import { type FileSystem, unlessRefused } from '../../../runtime/io/index.ts';
import { readWholeFile } from '../common/read-file.ts';
import { LatencyRecorder } from '../text/latency.ts';
import { bytesText, durationText, rateText } from '../text/units-text.ts';
import { byteValues } from './ledger.ts';
import { now, type Scene, say } from './scene.ts';

/** Package managers link folders into cycles. */
const depthMax = 24;
/** Larger files are left out: many are in memory at once. */
const fileBytesMax = 2 * MiB;
const bundleBytes = 4 * MiB;
const bundles = 4;
const concurrency = 64;
const shareOfBudget = 0.2;

export async function storeAct(scene: Scene, store: Themis, source: string) {
  const { fileSystem } = scene.context.environment;
  const latency = new LatencyRecorder();
  const startedAt = now(scene);
  let bytes = 0;
  const put = async (key: string, value: Uint8Array): Promise<void> => {
    const beganAt = now(scene);
    await store.put<string, Uint8Array>(key, value, byteValues);
    latency.record(now(scene) - beganAt);
    scene.ledger.acknowledged(key, value);
    bytes += value.length;
  };
  const names = filesBelow(fileSystem, source);
  const bundle = Buffer.alloc(bundleBytes, 'themis ');
  let files = 0;
  await inParallel(concurrency, concurrency, async () => {
    for (const name of names) {
      const value = readOrSkip(fileSystem, join(source, name));
      if (value === null) continue;
      const number = files++;
      value.copy(bundle, (number * 4096) % bundleBytes);
      await put(`file/${name}`, value);
      const record = JSON.stringify({ file: name, bytes: value.length });
      await put(`record/${String(number).padStart(6, '0')}`, Buffer.from(record));
      const isOver = now(scene) - startedAt > scene.budgetMs * shareOfBudget;
      if (isOver || scene.context.signal.aborted) return;
    }
  });
  for (let i = 0; i < bundles; i++) {
    bundle[i] = i;
    await put(`bundle/${i}`, bundle);
  }
  const durationMs = now(scene) - startedAt;
  const { count, p50Ms } = latency.summary();
  const what = `${countText(count)} values from ${plural(files, 'file')}, ${bytesText(bytes)}`;
  await say(scene, `   ${what}, in ${durationText(durationMs)}`);
  const rate = rateText(count, durationMs);
  await say(scene, `   ${rate}, each on the disk after ${durationText(p50Ms)} (p50)`);
  return { files, bundles, bytes, durationMs, latency: latency.summary() };
}

/** Names relative to the folder. */
function* filesBelow(files: FileSystem, folder: string, name = '', depth = 0): Generator<string> {
  for (const entry of files.list(join(folder, name))) {
    const path = join(name, entry);
    const found = files.stat(join(folder, path));
    // `.bin` holds links to files that are visited anyway.
    const isVisited = depth < depthMax && entry !== '.bin' && entry !== '.git';
    if (found?.kind === 'directory' && isVisited) {
      yield* filesBelow(files, folder, path, depth + 1);
    }
    if (found?.kind === 'file' && found.bytes <= fileBytesMax) yield path;
  }
}

/** Null for a file that vanished or may not be read. */
function readOrSkip(files: FileSystem, path: string): Buffer | null {
  return unlessRefused(() => readWholeFile(files, path), 'ENOENT', 'EACCES');
}
