/**
 * `npm pack` runs this: builds the addon for every Linux that this machine has tools for, into
 * prebuilds/, from where the package ships it. It says which tool is missing, and goes on, because
 * pnpm and yarn also pack when they install from a git URL. release.mjs does not go on.
 *
 * One file serves all Linux systems of an architecture. It is linked against no library, and takes
 * from the C library of the Node that loads it only what old versions of glibc and musl have, too.
 */
import { execFileSync } from 'node:child_process';
import { cpSync, rmSync } from 'node:fs';
import { join } from 'node:path';
import { buildWithCmake } from './cmake.mjs';
import { compilerFor, missingBuildTools, platforms } from './platforms.mjs';

/** Functions that every C library has. preadv2 is checked for before it is called. */
const known = new Set(
  `_ITM_deregisterTMCloneTable _ITM_registerTMCloneTable __cxa_finalize __errno_location
   __gmon_start__ __tls_get_addr abort access close closedir fclose fcntl fdatasync feof fflush
   fflush_unlocked fileno fopen fprintf fread_unlocked free fseek fsync fwrite fwrite_unlocked
   getauxval getegid getenv geteuid getrlimit gettimeofday ioctl localtime_r malloc memchr memcmp
   memcpy memmove memset mkdir mmap munmap open opendir posix_fadvise pread preadv preadv2
   pthread_cond_broadcast pthread_cond_destroy pthread_cond_init pthread_cond_signal
   pthread_cond_wait pthread_create pthread_mutex_destroy pthread_mutex_init pthread_mutex_lock
   pthread_mutex_trylock pthread_mutex_unlock pthread_once pthread_self readdir rename rmdir
   snprintf stderr strerror strlen strrchr strtoull syscall unlink usleep vsnprintf`.split(/\s+/),
);

function build(platform) {
  const { name, machine } = platform;
  const packed = join(import.meta.dirname, '..', 'prebuilds', name, 'themis.node');
  // build.mjs keeps the addon of this machine up to date; any other may be stale.
  const isOwn = name === `${process.platform}-${process.arch}`;
  if (!isOwn) rmSync(packed, { force: true });
  const missing = missingBuildTools(platform);
  if (missing.length > 0) return `no portable addon for ${name}: ${missing.join(', ')}`;
  const { addon, output } = buildWithCmake(name, {
    THEMIS_PREBUILD: 'ON',
    CMAKE_CXX_COMPILER: compilerFor(platform),
    CMAKE_SYSTEM_NAME: 'Linux',
    CMAKE_SYSTEM_PROCESSOR: machine,
  });
  if (addon === null) throw new Error(`The addon for ${name} did not compile:\n${output}`);
  const symbols = execFileSync('nm', ['-D', '--undefined-only', addon], { encoding: 'utf8' });
  const foreign = symbols.match(/\S+$/gm).filter((symbol) => !symbol.startsWith('napi_'));
  const strange = foreign.filter((symbol) => !known.has(symbol));
  if (strange.length > 0) throw new Error(`${addon} would not load everywhere: ${strange}`);
  cpSync(addon, packed);
  return `prebuilds/${name}/themis.node`;
}

// npm pack --json wants standard output for itself.
for (const platform of platforms) process.stderr.write(`themis: ${build(platform)}\n`);
