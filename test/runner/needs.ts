/** The programs and rights that suites need, and how each is found and installed. */
import { spawnSync } from 'node:child_process';
import { existsSync } from 'node:fs';
import { delimiter, join } from 'node:path';
import { repository } from './execute.ts';

type Source = 'debian' | 'conda-forge' | 'conda-forge, win-64' | 'npm';

export type Need =
  /** Packages, which are there if the shell command `probe` succeeds. */
  | { readonly from: Source; readonly packages: string; readonly probe: string }
  /** Something that cannot be installed. */
  | { readonly from: 'machine'; readonly what: string; readonly probe: string };

const onPath = (programs: string): string =>
  programs
    .split(' ')
    .map((program) => `command -v ${program}`)
    .join(' && ');

function debian(packages: string, programs = packages): Need {
  return { from: 'debian', packages, probe: onPath(programs) };
}

function conda(packages: string, programs: string): Need {
  return { from: 'conda-forge', packages, probe: onPath(programs) };
}

/** native/windows/wine.mjs runs the Node.js in this folder. */
const windowsPrefix = 'build/windows/node';

const npmPrefix = 'build/npm';
export const deno = join(repository, npmPrefix, 'node_modules', '.bin', 'deno');

export const needs = {
  deno: {
    from: 'npm',
    packages: 'deno@2.9',
    probe: `${npmPrefix}/node_modules/.bin/deno --version`,
  },
  prometheus: debian('prometheus', 'prometheus promtool'),
  strace: debian('strace'),
  fileSystems: debian('e2fsprogs xfsprogs btrfs-progs', 'mkfs.ext4 mkfs.xfs mkfs.btrfs'),
  h2load: debian('nghttp2-client', 'h2load'),
  etcd: debian('etcd-server', 'etcd'),
  fenceAgents: debian('fence-agents', 'fence_dummy'),
  openssl: debian('openssl'),
  compiler: debian('cmake g++ make'),
  simde: {
    from: 'debian',
    packages: 'libsimde-dev',
    probe: 'test -e /usr/include/simde/x86/gfni.h',
  },
  pythonGrpc: {
    from: 'debian',
    packages: 'python3-grpcio python3-protobuf protobuf-compiler protobuf-compiler-grpc',
    probe: `${onPath('grpc_python_plugin')} && /usr/bin/python3 -c 'import grpc, google.protobuf'`,
  },
  chromium: debian('chromium'),
  sandboxes: debian('iproute2 bubblewrap', 'ip bwrap'),
  wine: debian('wine wine64', 'wine'),
  mingw: debian('cmake make g++-mingw-w64-x86-64-posix', 'cmake make x86_64-w64-mingw32-g++-posix'),
  // The version of native/darwin/zig.mjs.
  zig: {
    from: 'conda-forge',
    packages: 'zig=0.15.2',
    probe: '{ zig version; build/conda/bin/zig version; } | grep -x 0.15.2',
  },
  windowsNode: {
    from: 'conda-forge, win-64',
    packages: 'nodejs=26',
    probe: `test -f ${windowsPrefix}/node.exe`,
  },
  actionlint: conda('actionlint', 'actionlint'),
  seaweed: conda('seaweedfs', 'weed'),
  helm: conda('kubernetes-helm', 'helm'),
  kubernetes: conda(
    'kubernetes-server kubernetes-client kubernetes-helm',
    'kube-apiserver kubectl helm',
  ),
  mounts: {
    from: 'machine',
    what: 'root with loop devices and the right to mount',
    probe: 'test -w /dev/loop-control && unshare --mount true',
  },
  namespaces: {
    from: 'machine',
    what: 'root with network namespaces',
    probe: 'unshare --net true',
  },
  history: {
    from: 'machine',
    what: 'the whole git history (git fetch --unshallow)',
    probe: 'test "$(git rev-parse --is-shallow-repository)" = false',
  },
} as const satisfies Record<string, Need>;

const condaPrefix = join(repository, 'build', 'conda');

/** Parts inherit the PATH. Debian keeps mkfs and the fence agents outside that of a user. */
export function extendPath(): void {
  const folders = [process.env['PATH'], '/usr/sbin', join(condaPrefix, 'bin')];
  process.env['PATH'] = folders.join(delimiter);
}

export function isMet({ probe }: Need): boolean {
  return spawnSync('sh', ['-c', probe], { cwd: repository, stdio: 'ignore' }).status === 0;
}

export function describeNeed(need: Need): string {
  return need.from === 'machine' ? need.what : `${need.packages} (${need.from})`;
}

/**
 * Installs Debian's packages as root or by a `sudo` that asks for no password, those of conda-forge
 * by `micromamba` into `build/conda`, and npm's into `build/npm`. A failure leaves the need unmet.
 */
export function install(wanted: readonly Need[]): void {
  const missing = [...new Set(wanted)].filter((need) => !isMet(need));
  const packagesFrom = (from: Source): string[] =>
    missing.flatMap((need) => (need.from === from ? need.packages.split(' ') : []));
  const [apt, forge] = [packagesFrom('debian'), packagesFrom('conda-forge')];
  // RUNLEVEL=1: the tests need the programs of prometheus and etcd, not their services.
  const aptGet = ['env', 'RUNLEVEL=1', 'DEBIAN_FRONTEND=noninteractive', 'apt-get', '-qq'];
  if (process.getuid?.() !== 0) aptGet.unshift('sudo', '-n');
  if (apt.length > 0 && succeeds([...aptGet, 'update'])) {
    succeeds([...aptGet, 'install', '-y', '--no-install-recommends', ...apt]);
  }
  if (forge.length > 0) {
    const verb = existsSync(join(condaPrefix, 'conda-meta')) ? 'install' : 'create';
    succeeds(['micromamba', verb, '-y', '-q', '-p', condaPrefix, '-c', 'conda-forge', ...forge]);
  }
  const ofNpm = packagesFrom('npm');
  if (ofNpm.length > 0) {
    succeeds(['npm', 'install', '--no-audit', '--prefix', join(repository, npmPrefix), ...ofNpm]);
  }
  const forWindows = packagesFrom('conda-forge, win-64');
  if (forWindows.length > 0) {
    const place = ['-p', join(repository, windowsPrefix), '--platform', 'win-64'];
    succeeds(['micromamba', 'create', '-y', '-q', ...place, '-c', 'conda-forge', ...forWindows]);
  }
}

function succeeds([program = '', ...words]: readonly string[]): boolean {
  console.log(`$ ${program} ${words.join(' ')}`);
  const { status, error } = spawnSync(program, words, { stdio: ['ignore', 'inherit', 'inherit'] });
  if (error !== undefined) console.log(error.message);
  return status === 0;
}
