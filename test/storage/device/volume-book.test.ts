/** What is known of volumes, and which is compacted. */
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { fragmentFootprint } from '../../../src/storage/device/fragment.ts';
import { VolumeBook } from '../../../src/storage/device/volume-book.ts';

const volumeBytes = 1 << 20;
const bytes = 60_000;
const footprint = fragmentFootprint(bytes);

function bookOf(...fragments: number[]): VolumeBook {
  const book = new VolumeBook(volumeBytes);
  for (const [i, count] of fragments.entries()) {
    book.add(i + 1, volumeBytes, 4_096 + 15 * footprint, true);
    for (let n = 0; n < count; n++) book.added(i + 1, bytes);
  }
  return book;
}

test('bytes live and dead add up', () => {
  const book = bookOf(3, 0);
  assert.is(book.fragments, 3);
  assert.is(book.liveBytes, 3 * footprint);
  assert.is(book.deadBytes, 27 * footprint);
  book.removed(1, bytes);
  assert.is(book.liveBytes, 2 * footprint);
  const empty = book.volume(2);
  assert.ok(empty !== undefined);
  if (empty !== undefined) book.drop(empty);
  assert.is(book.deadBytes, 13 * footprint);
  book.removed(2, bytes);
  assert.is(book.liveBytes, 2 * footprint, 'a fragment of a volume that is gone counts nowhere');
});

const numberOf = (book: VolumeBook, copies: 'none' | 'some' | 'all' = 'some') =>
  book.candidate(copies)?.number ?? null;

test('the volume that gives back most for what is copied is compacted first', () => {
  assert.is(numberOf(bookOf(8, 9, 15)), null, 'all more than half alive');
  assert.is(numberOf(bookOf(7, 5, 15)), 2);
  assert.is(numberOf(bookOf(7, 5), 'none'), null, 'only empty ones when nothing can be copied');
  assert.is(numberOf(bookOf(7, 0), 'none'), 2);
  const book = bookOf(0, 5);
  const first = book.volume(1);
  if (first !== undefined) first.compaction = 'blocked';
  assert.is(numberOf(book), 2);
  book.release();
  assert.is(numberOf(book), 1);
});

test('on a full device all are compacted that give something back', () => {
  assert.is(numberOf(bookOf(15, 14, 13), 'all'), 3);
  assert.is(numberOf(bookOf(15), 'all'), null);
});

test('on a full device small volumes are, whose dead bytes are few', () => {
  const book = new VolumeBook(64 * volumeBytes);
  book.add(1, volumeBytes, 4_096 + 4 * footprint, true);
  for (let n = 0; n < 3; n++) book.added(1, bytes);
  assert.is(numberOf(book, 'all'), 1);
});

test('the volume that is appended to is compacted when much of it is dead', () => {
  const openWith = (written: number, alive: number) => {
    const book = new VolumeBook(volumeBytes);
    book.use(book.add(1, volumeBytes, 4_096 + written * footprint, false));
    for (let n = 0; n < alive; n++) book.added(1, bytes);
    return numberOf(book);
  };
  assert.is(openWith(0, 0), null);
  assert.is(openWith(1, 0), 1, 'nothing lives in it');
  assert.is(openWith(2, 1), 1);
  assert.is(openWith(3, 2), null, 'more lives than is dead');
});

test('what is cut off is neither live nor dead', () => {
  const book = bookOf(3);
  const volume = book.volume(1);
  if (volume !== undefined) book.cut(volume, 4_096 + 4 * footprint);
  assert.is(book.deadBytes, footprint);
  assert.is(volume?.fileBytes, 4_096 + 4 * footprint);
});

test('a volume that is held is a candidate again when something in it is forgotten', () => {
  const book = bookOf(2);
  const volume = book.volume(1);
  if (volume !== undefined) volume.compaction = 'blocked';
  assert.is(numberOf(book), null);
  book.removed(1, bytes);
  assert.is(numberOf(book), 1);
});

test('numbers are above all that were seen, and given once', () => {
  const book = bookOf(1, 1);
  assert.is(book.takeNumber(), 3);
  assert.is(book.takeNumber(), 4);
});

test.run();
