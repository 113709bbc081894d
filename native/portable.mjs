/** The C functions that an addon may leave to the Node that loads it. */
import { execFileSync } from 'node:child_process';

/** Functions that every C library has. preadv2 is checked for before it is called. */
const known = new Set(
  `_ITM_deregisterTMCloneTable _ITM_registerTMCloneTable __cxa_finalize __errno_location
   __gmon_start__ __tls_get_addr abort access clock_gettime close closedir fallocate fclose
   fcntl fdatasync feof fflush fileno fopen fprintf fread_unlocked free fseek fstatfs fsync
   ftruncate fwrite getauxval getegid getenv geteuid getrlimit gettimeofday ioctl link
   localtime_r lseek madvise malloc memchr memcmp memcpy memmove memset mincore mkdir mmap
   munmap open opendir posix_fadvise pread preadv preadv2 pthread_cond_broadcast
   pthread_cond_destroy pthread_cond_init pthread_cond_signal pthread_cond_wait pthread_create
   pthread_detach pthread_mutex_destroy pthread_mutex_init pthread_mutex_lock
   pthread_mutex_trylock pthread_mutex_unlock pthread_once pthread_self pwrite readdir rename
   rmdir snprintf stderr strerror strlen strrchr strtoull sync_file_range syscall sysconf unlink
   pwritev usleep vsnprintf`.split(/\s+/),
);

export function importsOf(addon) {
  const symbols = execFileSync('nm', ['-D', '--undefined-only', addon], { encoding: 'utf8' });
  return symbols.match(/\S+$/gm);
}

export function unportable(symbols) {
  return symbols.filter((symbol) => !symbol.startsWith('napi_') && !known.has(symbol));
}
