/**
 * Reads and applies unified diffs. A hunk is found by its lines, which must occur exactly once in
 * the file. Line numbers are ignored, so a patch does not depend on the length of earlier ones.
 */

/** The text before the first file, and the hunks: `{ file, before, after }`, each a list of lines. */
export function parseDiff(text) {
  const lines = text.replace(/\n$/, '').split('\n');
  const start = lines.findIndex((line) => line.startsWith('--- a/'));
  if (start < 0) throw new Error('it changes no file');
  const hunks = [];
  let file;
  for (let at = start; at < lines.length;) {
    if (lines[at].startsWith('--- a/')) {
      file = lines[at].slice('--- a/'.length);
      if (lines[at + 1] !== `+++ b/${file}`) throw new Error(`line ${at + 2} must name ${file}`);
      at += 2;
    }
    const counts = /^@@ -\d+(?:,(\d+))? \+\d+(?:,(\d+))? @@/.exec(lines[at] ?? '');
    if (counts === null) throw new Error(`line ${at + 1} must begin a hunk`);
    const [, beforeLines = 1, afterLines = 1] = counts;
    const hunk = { file, before: [], after: [] };
    for (at += 1; hunk.before.length < beforeLines || hunk.after.length < afterLines; at += 1) {
      // An empty line is an empty line of context: editors strip its space.
      const mark = lines[at] === '' ? ' ' : lines[at]?.[0];
      if (![' ', '-', '+'].includes(mark)) throw new Error(`a hunk ends early at line ${at + 1}`);
      if (mark !== '+') hunk.before.push(lines[at].slice(1));
      if (mark !== '-') hunk.after.push(lines[at].slice(1));
    }
    hunks.push(hunk);
  }
  return { header: lines.slice(0, start).join('\n'), hunks };
}

/** The indexes at which `wanted` occurs in `lines`. */
export function placesOf(wanted, lines) {
  return [...lines.keys()].filter((at) => wanted.every((line, i) => lines[at + i] === line));
}

/** Changes `files`, a map from path to text. All hunks refer to the text before the first. */
export function applyHunks(files, hunks) {
  for (const file of new Set(hunks.map((hunk) => hunk.file))) {
    if (!files.has(file)) throw new Error(`${file} is not among the pinned sources`);
    const lines = files.get(file).split('\n');
    const result = [];
    let done = 0;
    for (const { before, after } of hunks.filter((hunk) => hunk.file === file)) {
      const places = placesOf(before, lines);
      if (places.length !== 1) {
        throw new Error(`${file} has these lines ${places.length} times:\n${before.join('\n')}`);
      }
      if (places[0] < done) throw new Error(`the hunks of ${file} overlap or are out of order`);
      result.push(...lines.slice(done, places[0]), ...after);
      done = places[0] + before.length;
    }
    files.set(file, [...result, ...lines.slice(done)].join('\n'));
  }
}
