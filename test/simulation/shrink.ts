/**
 * Delta debugging (Zeller and Hildebrandt, ddmin, 2002): of the things that made a run fail, finds
 * few that still do. The result is minimal in that leaving out any one of them makes it pass, as
 * long as the runs last.
 */
export interface Shrunk {
  readonly needed: readonly number[];
  readonly runs: number;
}

/** `fails` is told which of the things still happen; it was true for all of them. */
export function shrink(
  all: readonly number[],
  runsMax: number,
  fails: (kept: readonly number[]) => boolean,
): Shrunk {
  let needed = all;
  let runs = 0;
  let parts = 1;
  const stillFails = (kept: readonly number[]): boolean => {
    runs++;
    return fails(kept);
  };
  if (needed.length > 0 && runsMax > 0 && stillFails([])) return { needed: [], runs };
  parts = 2;
  while (needed.length > 1 && runs < runsMax) {
    const smaller = withoutOnePart(needed, parts, () => runs < runsMax, stillFails);
    if (smaller !== null) {
      needed = smaller;
      parts = Math.max(2, Math.min(parts - 1, needed.length));
    } else if (parts >= needed.length) {
      break;
    } else {
      parts = Math.min(needed.length, parts * 2);
    }
  }
  return { needed, runs };
}

function withoutOnePart(
  things: readonly number[],
  parts: number,
  mayGoOn: () => boolean,
  fails: (kept: readonly number[]) => boolean,
): readonly number[] | null {
  const size = Math.ceil(things.length / parts);
  for (let from = 0; from < things.length && mayGoOn(); from += size) {
    const kept = [...things.slice(0, from), ...things.slice(from + size)];
    if (fails(kept)) return kept;
  }
  return null;
}
