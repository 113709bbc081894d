/**
 * `npm pack` runs this: builds the addon for every Linux that this machine has a compiler for, into
 * prebuilds/, from where the package ships it. It says which compiler is missing, and goes on.
 *
 * One file serves all Linux systems of an architecture. It is linked against no library, and takes
 * from the C library of the Node that loads it only what old versions of glibc and musl have, too.
 */
import { spawn, spawnSync } from 'node:child_process';
import { mkdirSync, readdirSync, rmSync } from 'node:fs';
import { createRequire } from 'node:module';
import { dirname, join } from 'node:path';
import { fileURLToPath } from 'node:url';
import { leveldbFolders } from './leveldb/folders.mjs';

const native = dirname(fileURLToPath(import.meta.url));
const load = createRequire(import.meta.url);

const targets = [
  { name: 'linux-x64', machine: 'x86_64', flags: [], debian: 'g++-x86-64-linux-gnu' },
  {
    name: 'linux-arm64',
    machine: 'aarch64',
    // Their helpers in libgcc need glibc.
    flags: ['-mno-outline-atomics'],
    debian: 'g++-aarch64-linux-gnu',
  },
];

/** Functions that every C library has. preadv2 is checked for before it is called. */
const known = new Set(
  `_ITM_deregisterTMCloneTable _ITM_registerTMCloneTable __cxa_finalize __errno_location
   __gmon_start__ __tls_get_addr abort access close closedir fclose fcntl fdatasync feof fflush
   fflush_unlocked fileno fopen fprintf fread_unlocked free fseek fsync fwrite fwrite_unlocked
   getauxval getegid getenv geteuid getrlimit gettimeofday ioctl localtime_r malloc memchr memcmp
   memcpy memmove memset mkdir mmap munmap open opendir posix_fadvise pread preadv preadv2
   pthread_cond_broadcast pthread_cond_destroy pthread_cond_init pthread_cond_signal
   pthread_cond_wait pthread_create pthread_mutex_destroy pthread_mutex_init pthread_mutex_lock
   pthread_mutex_unlock pthread_once pthread_self readdir rename rmdir snprintf stderr strerror
   strlen strrchr strtoull syscall unlink usleep vsnprintf`.split(/\s+/),
);

function sources() {
  const folders = ['binding', 'kernel', 'leveldb', 'prebuild'].map((name) => join(native, name));
  const below = folders.flatMap((folder) => readdirSync(folder).map((name) => join(folder, name)));
  return [join(native, 'addon.cc'), ...below.filter((path) => path.endsWith('.cc'))];
}

/** A g++ that compiles for the machine, or undefined. */
function compilerFor(machine) {
  return [`${machine}-linux-gnu-g++`, 'g++'].find((name) => {
    const said = spawnSync(name, ['-dumpmachine'], { encoding: 'utf8' }).stdout ?? '';
    return said.startsWith(`${machine}-`) && said.includes('linux');
  });
}

function compile(compiler, flags, addon) {
  const options = [
    ...['-std=c++17', '-O2', '-fPIC', '-fno-exceptions', '-fno-rtti', '-fvisibility=hidden'],
    ...['-ffunction-sections', '-fdata-sections', '-U_FORTIFY_SOURCE', '-DNDEBUG'],
    ...['-DNAPI_VERSION=8', '-DNAPI_DISABLE_CPP_EXCEPTIONS', '-DNODE_GYP_MODULE_NAME=themis'],
    '-DNODE_API_SWALLOW_UNTHROWABLE_EXCEPTIONS',
    `-I${load('node-api-headers').include_dir}`,
    `-I${load('node-addon-api').include_dir}`,
    ...leveldbFolders('linux').map((folder) => `-I${folder}`),
    ...['-shared', '-nodefaultlibs', '-s', '-Wl,--gc-sections', '-Wl,-z,nodelete'],
    `-Wl,--version-script=${join(native, 'prebuild', 'exports.map')}`,
  ];
  return run(compiler, [
    ...options,
    ...flags,
    ...sources(),
    '-l:libstdc++.a',
    '-lgcc',
    '-o',
    addon,
  ]);
}

/** Standard output of the command. Throws when it fails. */
function run(command, args) {
  return new Promise((resolve, reject) => {
    const child = spawn(command, args, { stdio: ['ignore', 'pipe', 'inherit'] });
    let output = '';
    child.stdout.setEncoding('utf8').on('data', (text) => {
      output += text;
    });
    child.on('error', reject);
    child.on('close', (status) => {
      if (status === 0) resolve(output);
      else reject(new Error(`${command} failed with status ${status}`));
    });
  });
}

async function build({ name, machine, flags, debian }) {
  const folder = join(native, '..', 'prebuilds', name);
  rmSync(folder, { recursive: true, force: true });
  const compiler = compilerFor(machine);
  if (compiler === undefined) {
    return `no addon for ${name}: no compiler found (Debian has it as ${debian})`;
  }
  mkdirSync(folder, { recursive: true });
  const addon = join(folder, 'themis.node');
  await compile(compiler, flags, addon);
  const symbols = await run('nm', ['-D', '--undefined-only', addon]);
  const foreign = symbols.match(/\S+$/gm).filter((symbol) => !symbol.startsWith('napi_'));
  const strange = foreign.filter((symbol) => !known.has(symbol));
  if (strange.length > 0) throw new Error(`${addon} would not load everywhere: ${strange}`);
  return `prebuilds/${name}/themis.node`;
}

// npm pack --json wants standard output for itself.
for (const line of await Promise.all(targets.map(build))) process.stderr.write(`themis: ${line}\n`);
