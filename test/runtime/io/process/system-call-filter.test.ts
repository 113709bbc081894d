/** A store works under a seccomp filter that kills at the calls outside systemd's @system-service. */
// own process: it waits for other processes without a turn of the event loop
import { execFileSync, spawnSync } from 'node:child_process';
import { chmodSync, existsSync, mkdtempSync, rmSync } from 'node:fs';
import { test } from 'uvu';
import * as assert from 'uvu/assert';
import { temporaryFolder } from '../../../fixtures/temporary-folder.ts';
import { repository } from '../../../runner/execute.ts';
import { testIf } from '../../../runner/skip.ts';

/** Runs its arguments under the filter. quotactl_fd is 443 on all architectures. */
const launcher = `
  #include <linux/filter.h>
  #include <linux/seccomp.h>
  #include <sys/prctl.h>
  #include <sys/syscall.h>
  #include <unistd.h>
  #define KILL_AT(call) \\
    {BPF_JMP | BPF_JEQ, 0, 1, call}, {BPF_RET, 0, 0, SECCOMP_RET_KILL_PROCESS}
  int main(int argc, char** argv) {
    struct sock_filter code[] = {
      {BPF_LD | BPF_ABS}, KILL_AT(443), KILL_AT(SYS_mincore), {BPF_RET, 0, 0, SECCOMP_RET_ALLOW},
    };
    struct sock_fprog program = {sizeof code / sizeof *code, code};
    prctl(PR_SET_NO_NEW_PRIVS, 1, 0, 0, 0);
    return prctl(PR_SET_SECCOMP, SECCOMP_MODE_FILTER, &program) || execv(argv[1], argv + 1);
  }`;

/** Quotas are not read for root. So root opens only the first store, which loads the modules. */
const program = `
  const { open } = require(process.argv[1]);
  (async () => {
    for (const folder of ['first', 'second']) {
      const db = await open(folder);
      await db.put('key', 'value');
      await db.compactRange();
      console.log(await db.get('key'));
      await db.close();
      if (process.geteuid() === 0) process.seteuid(65534);
    }
  })();`;

/** On tmpfs, reads of tables would call mincore. */
const tmpfs = '/dev/shm';
const canRun =
  process.platform === 'linux' && existsSync(tmpfs) && spawnSync('cc', ['-v']).status === 0;

testIf(canRun, 'Linux with a C compiler')('a store on tmpfs works for an ordinary user', () => {
  const filtered = `${temporaryFolder()}/filtered`;
  execFileSync('cc', ['-x', 'c', '-o', filtered, '-'], { input: launcher });
  const cwd = mkdtempSync(`${tmpfs}/themis-`);
  try {
    chmodSync(cwd, 0o777);
    const words = [process.execPath, '-e', program, repository];
    const { signal, stdout, stderr } = spawnSync(filtered, words, { cwd, encoding: 'utf8' });
    assert.equal([signal, stdout], [null, 'value\nvalue\n'], `${signal} ${stderr}`);
  } finally {
    rmSync(cwd, { recursive: true });
  }
});

test.run();
