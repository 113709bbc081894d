/** A file system on a loop device of its own, whose writes can be made to hang. Needs root. */
import { execFileSync, spawn } from 'node:child_process';
import { once } from 'node:events';
import { mkdirSync } from 'node:fs';

export class FreezableDisk {
  readonly #path: string;

  /** Makes the sparse file `<path>.img`, and mounts it at `path`. */
  constructor(path: string) {
    this.#path = path;
    mkdirSync(path, { recursive: true });
    execFileSync('truncate', ['--size', '2G', `${path}.img`]);
    execFileSync('mkfs.ext4', ['-q', `${path}.img`]);
    execFileSync('mount', ['-o', 'loop', `${path}.img`, path]);
  }

  /** Resolves with the function that thaws it. It also thaws when this process is killed. */
  async freeze(): Promise<() => Promise<void>> {
    const script = 'fsfreeze --freeze "$0" || exit; echo; read _; fsfreeze --unfreeze "$0"';
    const child = spawn('sh', ['-c', script, this.#path], { detached: true });
    const exited = once(child, 'exit');
    await Promise.race([once(child.stdout, 'data'), exited]);
    if (child.exitCode !== null) throw new RangeError(`${this.#path} cannot be frozen`);
    return async () => {
      child.stdin.end();
      await exited;
    };
  }

  /** No process may use it any more. The loop device ends with the mount. */
  unmount(): void {
    execFileSync('umount', [this.#path]);
  }
}
