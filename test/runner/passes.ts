/** The record of `npm run test:nightly`: the state of the tree at which each part passed last. */
import { execFileSync } from 'node:child_process';
import { createHash } from 'node:crypto';
import { existsSync, mkdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { repository } from './execute.ts';
import type { Part, PartResult } from './part.ts';

export class Passes {
  readonly #path: string;
  readonly #tree: string;
  readonly #trees: Record<string, string>;

  constructor(path = join(repository, 'build', 'nightly.json'), tree = stateOfTree()) {
    this.#path = path;
    this.#tree = tree;
    this.#trees = existsSync(path) ? JSON.parse(readFileSync(path, 'utf8')) : {};
  }

  lastOf({ name }: Part): string | undefined {
    return this.#trees[name];
  }

  isCurrent(part: Part): boolean {
    return this.lastOf(part) === this.#tree;
  }

  /** Writes at once, so that a run that is killed keeps what it has done. */
  note({ part, verdict }: PartResult): void {
    if (verdict === 'cut') return;
    if (verdict === 'passed') this.#trees[part.name] = this.#tree;
    else delete this.#trees[part.name];
    mkdirSync(dirname(this.#path), { recursive: true });
    writeFileSync(this.#path, `${JSON.stringify(this.#trees, null, 2)}\n`);
  }
}

/** The commit, and a hash of the changes to it if there are any. */
function stateOfTree(): string {
  const git = (...words: readonly string[]): string =>
    execFileSync('git', words, { cwd: repository, encoding: 'utf8', maxBuffer: 2 ** 30 });
  const commit = git('rev-parse', '--short=10', 'HEAD').trim();
  const changes = git('diff', 'HEAD');
  if (changes === '') return commit;
  return `${commit}+${createHash('sha256').update(changes).digest('hex').slice(0, 6)}`;
}
