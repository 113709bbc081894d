/**
 * Checks an addon for macOS without a Mac. macOS kills a process that loads a file with a wrong
 * signature, or that calls a missing function, so Themis could not fall back.
 */
import { createHash } from 'node:crypto';
import { createRequire } from 'node:module';
import { readMachO } from './macho.mjs';
import { oldestMacos } from './zig.mjs';

const systemLibrary = '/usr/lib/libSystem.B.dylib';

/**
 * The symbols of libSystem that the addon and its libc++ may use. zig links against the list of a
 * newer macOS, so check that the oldest one has a symbol before you add it.
 */
const systemSymbols = `
  _DefaultRuneLocale _Unwind_DeleteException _Unwind_GetIP _Unwind_GetLanguageSpecificData
  _Unwind_GetRegionStart _Unwind_RaiseException _Unwind_Resume _Unwind_SetGR _Unwind_SetIP __bzero
  __error __stderrp _tlv_bootstrap abort access aligned_alloc bzero calloc clock_gettime close
  closedir dladdr dlopen dlsym fclose fcntl feof fflush fileno fopen fprintf fputc fread free fseek
  fsync ftruncate fwrite getenv geteuid getrlimit gettimeofday link localtime_r lseek madvise malloc
  memchr memcmp memcpy memmove memset mkdir mmap munmap nanosleep open pread preadv
  pthread_cond_broadcast pthread_cond_destroy pthread_cond_init pthread_cond_signal
  pthread_cond_timedwait pthread_cond_wait pthread_create pthread_detach pthread_getspecific
  pthread_join pthread_key_create pthread_mach_thread_np pthread_mutex_destroy pthread_mutex_init
  pthread_mutex_lock pthread_mutex_trylock pthread_mutex_unlock pthread_mutexattr_destroy
  pthread_mutexattr_init pthread_mutexattr_settype pthread_once pthread_self pthread_setspecific
  pwrite realloc rename rmdir snprintf strcmp strerror strerror_r strlen strrchr strtod strtof
  strtol strtold strtoll strtoul strtoull swprintf sysconf unlink usleep vfprintf vsnprintf wcslen
  wcstod wcstof wcstol wcstold wcstoll wcstoul wcstoull wmemchr wmemcmp`.match(/\S+/g);

/** On x64, the plain names are older functions with other structures. */
const inodeSymbols = ['opendir', 'readdir', 'stat'];

const machines = {
  aarch64: { pageBytes: 16384, needsSignature: true, inodeSuffix: '' },
  x86_64: { pageBytes: 4096, needsSignature: false, inodeSuffix: '$INODE64' },
};

const entryPoint = '_napi_register_module_v1';
/** Besides Node-API's two: the linker's own, and libc++'s weak `new` and `delete`. */
const allowedExport =
  /^(_napi_register_module_v1|_node_api_module_get_api_version_v1|__mh_dylib_header|___dso_handle|__Z(n[wa]m|d[la]Pv)\w*)$/;

/** The flag without which macOS 15 refuses the segment __DATA_CONST. */
const SG_READ_ONLY = 0x10;
/** The length of the load command that codesign adds to an unsigned file. */
const signatureCommandBytes = 16;

/** From xnu's cs_blobs.h. A signature is big-endian. */
const CSMAGIC_EMBEDDED_SIGNATURE = 0xfade0cc0;
const CSMAGIC_CODEDIRECTORY = 0xfade0c02;
const CS_HASHTYPE_SHA256 = 2;
const hashBytes = 32;

/** The list of page hashes in a signature, or null. The linker writes no other entry before it. */
function readCodeDirectory(blob) {
  if (blob.readUInt32BE(0) !== CSMAGIC_EMBEDDED_SIGNATURE) return null;
  const directory = blob.subarray(blob.readUInt32BE(16));
  if (directory.readUInt32BE(0) !== CSMAGIC_CODEDIRECTORY) return null;
  if (directory[36] !== hashBytes || directory[37] !== CS_HASHTYPE_SHA256) return null;
  return {
    hashes: directory.subarray(directory.readUInt32BE(16)),
    pages: directory.readUInt32BE(28),
    signedBytes: directory.readUInt32BE(32),
    pageBytes: 2 ** directory[39],
  };
}

function signatureProblems(bytes, { signature, freeHeaderBytes, machine }) {
  if (signature === undefined) {
    if (machines[machine].needsSignature) return ['has no signature'];
    return freeHeaderBytes < signatureCommandBytes ? ['has no room for a later signature'] : [];
  }
  const directory = readCodeDirectory(bytes.subarray(signature.offset));
  if (directory === null) return ['has a signature of an unknown format'];
  const { hashes, pages, signedBytes, pageBytes } = directory;
  const isWhole =
    signedBytes === signature.offset &&
    pages === Math.ceil(signedBytes / pageBytes) &&
    signature.offset + signature.bytes === bytes.length;
  if (!isWhole) return ['has bytes that its signature does not cover'];
  const signed = bytes.subarray(0, signedBytes);
  const part = (all, index, length) => all.subarray(index * length, (index + 1) * length);
  for (let page = 0; page < pages; page++) {
    const hash = createHash('sha256').update(part(signed, page, pageBytes));
    if (!hash.digest().equals(part(hashes, page, hashBytes))) {
      return [`differs from its signature in page ${page}`];
    }
  }
  return [];
}

function linkProblems({ libraries, imports, exports, machine }) {
  // The version that CMakeLists.txt names as NAPI_VERSION.
  const nodeApi = createRequire(import.meta.url)('node-api-headers').symbols.v8;
  const names = [
    ...Object.values(nodeApi).flat(),
    ...systemSymbols,
    ...inodeSymbols.map((name) => name + machines[machine].inodeSuffix),
  ];
  const known = new Set(['dyld_stub_binder', ...names.map((name) => `_${name}`)]);
  return [
    ...libraries
      .filter((path) => path !== systemLibrary)
      .map((path) => `needs the library ${path}`),
    ...imports.filter((name) => !known.has(name)).map((name) => `needs the unknown symbol ${name}`),
    ...exports.filter((name) => !allowedExport.test(name)).map((name) => `exports ${name}`),
    ...(exports.includes(entryPoint) ? [] : [`does not export ${entryPoint}`]),
  ];
}

function layoutProblems({ oldestSystem, hasUuid, segments, machine }) {
  const problems = [];
  if (oldestSystem !== oldestMacos)
    problems.push(`needs macOS ${oldestSystem}, not ${oldestMacos}`);
  if (!hasUuid) problems.push('has no UUID');
  for (const { name, offset, flags } of segments) {
    if (offset % machines[machine].pageBytes !== 0) problems.push(`has ${name} within a page`);
    if (name === '__DATA_CONST' && (flags & SG_READ_ONLY) === 0) {
      problems.push(`has a writable ${name}`);
    }
  }
  return problems;
}

/** One phrase for each fault of the addon with these bytes, which is meant for `machine`. */
export function macosProblems(bytes, machine) {
  try {
    const file = readMachO(bytes);
    if (file.machine !== machine) return [`is not for ${machine}`];
    return [...signatureProblems(bytes, file), ...linkProblems(file), ...layoutProblems(file)];
  } catch (error) {
    if (!(error instanceof RangeError)) throw error;
    return [`is no whole Mach-O file (${error.message})`];
  }
}
