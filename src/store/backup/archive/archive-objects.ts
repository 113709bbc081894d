/**
 * The objects of one archive, sealed and checked. Its descriptor is the only object without an
 * envelope:
 *
 *   themis-archive.json   { format, id, keyCheck, sha256 }
 *
 * `id` is random. `keyCheck` is null without encryption, or else derived from the key file like
 * the archive's key. `sha256` covers the other fields.
 *
 * The format never changes. It is the version of the envelopes, except that an archive of format 1
 * gets those of version 2. The previous release refuses format 3.
 */

import { createHash, hkdfSync, randomBytes } from 'node:crypto';
import { codeOf, isThemisError, messageOf, ThemisError } from '../../../runtime/base/index.ts';
import type { ArchiveLocation } from '../../../runtime/config/index.ts';
import {
  BucketObjects,
  nodeBackgroundFiles,
  type ObjectStore,
  objectFolder,
  partialFolder,
  type Runtime,
  WatchedObjects,
} from '../../../runtime/io/index.ts';
import { descriptorName } from './descriptor-name.ts';
import { type EnvelopeVersion, fingerprintOf, ObjectEnvelope } from './envelope.ts';
import type { ReusedBytes } from './reused-bytes.ts';

export const replacedText = 'another archive is in its place; restart the store to go on in that';
export const mainBranch = 'main';
const [secretBytesMin, secretBytesMax] = [32, 4_096];

export interface AccessDeps extends Runtime {
  /** Replaces the folder or the bucket. */
  readonly objects?: ObjectStore;
}

export interface ObjectWrite {
  /** Reused memory for the sealed object. */
  readonly room?: ReusedBytes;
  /** The object is sealed meanwhile, and written only if this resolves. */
  readonly notBefore?: Promise<void>;
}

/** An archive before it is opened. */
export interface ArchiveAccess {
  readonly location: string;
  /** Fails with THEMIS_ARCHIVE_UNAVAILABLE or THEMIS_ABORTED. */
  readonly objects: ObjectStore;
  /** The contents of the key file. */
  readonly secret: Buffer | null;
  readonly isFolder?: boolean;
}

interface ArchiveDescriptor {
  readonly format: EnvelopeVersion;
  readonly id: string;
  readonly keyCheck: string | null;
}

/** Throws THEMIS_ARCHIVE_KEY. */
export async function readSecret(keyFile: string | undefined): Promise<Buffer | null> {
  if (keyFile === undefined) return null;
  const advice = 'Give the key of the archive, or make one for a new archive: openssl rand -hex 32';
  const refuse = (why: string, cause?: unknown): never => {
    throw new ThemisError('THEMIS_ARCHIVE_KEY', `The key file ${keyFile} ${why}. ${advice}`, cause);
  };
  const read = nodeBackgroundFiles().read(keyFile, secretBytesMax);
  const bytes = await read.catch((error) =>
    codeOf(error) === 'ENAMETOOLONG' ? null : refuse(`cannot be read (${messageOf(error)})`, error),
  );
  if (bytes === null) {
    // The path may be the key itself.
    const message = `The key file does not exist; its option takes a path, not the key. ${advice}`;
    throw new ThemisError('THEMIS_ARCHIVE_KEY', message);
  }
  if (bytes.length < secretBytesMin) refuse(`has less than ${secretBytesMin} bytes`);
  // Editors and secret stores add or drop the last line feed.
  const text = Buffer.from(bytes).toString('latin1');
  return Buffer.from(text.replace(/\r?\n$/, ''), 'latin1');
}

/** Every call rejects when the signal fires, even if the disk or the server hangs. */
export function accessTo(
  place: ArchiveLocation,
  secret: Buffer | null,
  { timers, random, objects: given }: AccessDeps,
  signal: AbortSignal,
  folderAt = objectFolder,
): ArchiveAccess & { readonly objects: WatchedObjects } {
  const { location } = place;
  const store =
    place.kind === 'folder'
      ? folderAt(location)
      : new BucketObjects(place, { timers, random: random.stream('archive'), signal });
  const advice = place.kind === 'folder' ? '; check the folder that the setting archive names' : '';
  const objects = new WatchedObjects(given ?? store, signal, (request, error) => {
    return archiveAway(location, `${request} failed: ${messageOf(error)}${advice}`, error);
  });
  return { location, objects, secret, isFolder: place.kind === 'folder' && given === undefined };
}

/**
 * Creates and removes objects only while the folder has this descriptor. An unmounted share looks
 * like an empty folder, where objects would be lost, and a later mount may hold another archive.
 */
function whileMounted({ location, objects }: ArchiveAccess, descriptor: Buffer): ObjectStore {
  const requireOwn = async (): Promise<void> => {
    const found = await objects.get(descriptorName);
    if (found === null) throw archiveAway(location, `it has no ${descriptorName}; mount its drive`);
    if (!found.equals(descriptor)) throw archiveAway(location, replacedText);
  };
  const create: ObjectStore['create'] = async (name, bytes) => {
    await requireOwn();
    const isNew = await objects.create(name, bytes);
    await requireOwn();
    return isNew;
  };
  return {
    get: (name) => objects.get(name),
    has: (name) => objects.has(name),
    list: (folder) => objects.list(folder),
    create,
    remove: (name) => requireOwn().then(() => objects.remove(name)),
  };
}

/** The objects in a folder of the archive. The descriptor and partial files stay at the top. */
function inFolder(objects: ObjectStore, folder: string): ObjectStore {
  const whole = (name: string): string => {
    return name === descriptorName || name.startsWith(partialFolder) ? name : `${folder}/${name}`;
  };
  return {
    get: (name) => objects.get(whole(name)),
    has: (name) => objects.has(whole(name)),
    list: (name) => objects.list(whole(name)),
    create: (name, bytes) => objects.create(whole(name), bytes),
    remove: (name) => objects.remove(whole(name)),
  };
}

/** The objects of one branch: see branches.ts. */
export class ArchiveObjects {
  name = mainBranch;
  main: ArchiveObjects = this;
  readonly location: string;
  readonly id: string;
  readonly isEncrypted: boolean;
  readonly store: ObjectStore;
  readonly isFolder: boolean;
  /** A view of this archive that reaches its objects through another store. */
  readonly through: (objects: ObjectStore) => ArchiveObjects;
  readonly #access: ArchiveAccess;
  readonly #version: EnvelopeVersion;
  readonly #envelope: ObjectEnvelope;

  /** `version`: of the envelopes that it writes. */
  constructor(access: ArchiveAccess, id: string, version: EnvelopeVersion) {
    const { location, objects, secret } = access;
    this.location = location;
    this.id = id;
    this.isEncrypted = secret !== null;
    this.store = objects;
    this.isFolder = access.isFolder === true;
    this.through = (other) => new ArchiveObjects({ ...access, objects: other }, id, version);
    this.#access = access;
    this.#version = version;
    this.#envelope = new ObjectEnvelope(id, secret === null ? null : derived(secret, id, 'key'));
  }

  /** Null for an empty location. Throws THEMIS_ARCHIVE_FOREIGN, _CORRUPT and _KEY. */
  static async find(access: ArchiveAccess): Promise<ArchiveObjects | null> {
    const { location, objects, secret } = access;
    let bytes = await objects.get(descriptorName);
    if (bytes === null) {
      const names = (await objects.list('')).filter((name) => name !== partialFolder);
      if (names.length === 0) return null;
      bytes = await objects.get(descriptorName);
      if (bytes === null && names.includes('bases')) throw missing(location, descriptorName);
      if (bytes === null && names.includes('superblock')) {
        throw noArchive(location, 'is a store or a backup, not an archive: it has no history');
      }
      if (bytes === null) throw noArchive(location, `has "${names[0]}", and is no archive`);
    }
    const { format, id, keyCheck } = descriptorOf(location, bytes);
    if (keyCheck === keyCheckOf(secret, id)) {
      const own = access.isFolder === true ? whileMounted(access, bytes) : objects;
      return new ArchiveObjects({ ...access, objects: own }, id, format === 1 ? 2 : format);
    }
    const wrong =
      secret === null
        ? 'is encrypted; give its key file (archiveKeyFile, --archive-key-file)'
        : keyCheck === null
          ? 'is not encrypted; give no key file, or begin another archive'
          : 'is encrypted with another key; give the key file that it was begun with';
    throw new ThemisError('THEMIS_ARCHIVE_KEY', `The archive ${location} ${wrong}.`);
  }

  /** Creates the archive if the location is empty. */
  static async findOrCreate(access: ArchiveAccess, format: 2 | 3): Promise<ArchiveObjects> {
    const found = await ArchiveObjects.find(access);
    if (found !== null) return found;
    const id = randomBytes(16).toString('hex');
    const fields = { format, id, keyCheck: keyCheckOf(access.secret, id) };
    const text = JSON.stringify({ ...fields, sha256: checksumOf(fields) });
    await access.objects.create(descriptorName, Buffer.from(`${text}\n`));
    const created = await ArchiveObjects.find(access);
    if (created === null) throw archiveAway(access.location, 'it has lost an object');
    return created;
  }

  branch(name: string): ArchiveObjects {
    const { main } = this;
    if (name === mainBranch) return main;
    const folder = `branches/${name}`;
    const own = { location: `${main.location}/${folder}`, objects: inFolder(main.store, folder) };
    const id = `${main.id}-${name}`;
    const branch = new ArchiveObjects({ ...main.#access, ...own }, id, main.#version);
    return Object.assign(branch, { name, main });
  }

  /** All branches but `main`. */
  async laterBranches(): Promise<ArchiveObjects[]> {
    const names = await this.main.store.list('branches');
    return names.filter((name) => /^[0-9a-f]{12}$/.test(name)).map((name) => this.branch(name));
  }

  /** Fencing rests on conditional writes, which some servers ignore. */
  async requireConditionalWrites(): Promise<void> {
    const descriptor = await this.store.get(descriptorName);
    if (descriptor === null) throw archiveAway(this.location, 'it has disappeared');
    if (!(await this.store.create(descriptorName, descriptor))) return;
    const why = 'its server replaces objects despite "If-None-Match: *", so it cannot fence';
    throw archiveAway(this.location, why);
  }

  /**
   * Throws THEMIS_ARCHIVE_UNAVAILABLE if the descriptor is gone, so that an unmounted drive is not
   * reported as damage.
   */
  async requirePresent(): Promise<void> {
    if (await this.store.has(descriptorName)) return;
    throw archiveAway(this.location, 'it has disappeared');
  }

  /** Throws THEMIS_ARCHIVE_CORRUPT. */
  async read(name: string): Promise<{ contents: Buffer; fingerprint: string }> {
    const sealed = await this.store.get(name);
    if (sealed === null) throw missing(this.location, name);
    const contents = await this.#envelope.open(name, sealed);
    if (contents !== null) return { contents, fingerprint: fingerprintOf(sealed) };
    throw archiveCorrupt(this.location, `${name} is cut, altered or of another archive`);
  }

  /** Returns the fingerprint, or null if another object has the name. */
  async write(
    name: string,
    contents: readonly Uint8Array[],
    { room, notBefore }: ObjectWrite = {},
  ): Promise<string | null> {
    const sealing = this.#envelope.seal(name, contents, this.#version, room);
    const [sealed] = await Promise.all([sealing, notBefore]);
    // After a lost answer, the retry finds its own object.
    const isOwn =
      (await this.store.create(name, sealed)) || (await this.store.get(name))?.equals(sealed);
    return isOwn === true ? fingerprintOf(sealed) : null;
  }
}

function descriptorOf(location: string, bytes: Buffer): ArchiveDescriptor {
  let read: Partial<ArchiveDescriptor & { sha256: string }> | null;
  try {
    read = JSON.parse(bytes.toString());
  } catch {
    read = null;
  }
  const { sha256, ...fields } = read ?? {};
  const { format, id, keyCheck = null } = fields;
  if (sha256 !== checksumOf(fields) || typeof id !== 'string') {
    throw archiveCorrupt(location, `${descriptorName} is cut or altered`);
  }
  if (format === 1 || format === 2 || format === 3) return { format, id, keyCheck };
  const message = `The archive ${location} has format ${format}; upgrade Themis to use it.`;
  throw new ThemisError('THEMIS_FORMAT_NEWER', message);
}

function checksumOf(fields: object): string {
  return createHash('sha256').update(JSON.stringify(fields)).digest('hex');
}

function derived(secret: Buffer, id: string, purpose: 'key' | 'check'): Buffer {
  return Buffer.from(hkdfSync('sha256', secret, id, `themis archive ${purpose}`, 32));
}

function keyCheckOf(secret: Buffer | null, id: string): string | null {
  return secret === null ? null : derived(secret, id, 'check').toString('hex');
}

export function archiveCorrupt(location: string, what: string): ThemisError {
  const advice = 'Put it back from a copy; until then, every restore that needs it fails.';
  const message = `The archive ${location} is damaged: ${what}. ${advice}`;
  return new ThemisError('THEMIS_ARCHIVE_CORRUPT', message);
}

/** The remedy for a damaged base or log. */
export const newBaseAdvice =
  'If its store still exists, delete an altered object and run the store with this archive: it ' +
  'writes a new base when an object is missing. Otherwise restore an earlier time with --at.';

export function nullIfCorrupt(error: unknown): null {
  if (isThemisError(error, 'THEMIS_ARCHIVE_CORRUPT')) return null;
  throw error;
}

function missing(location: string, name: string): ThemisError {
  return archiveCorrupt(location, `${name} is missing`);
}

export function noArchive(location: string, what: string): ThemisError {
  return new ThemisError('THEMIS_ARCHIVE_FOREIGN', `${location} ${what}. Check the location.`);
}

export function archiveAway(location: string, why: string, cause?: unknown): ThemisError {
  const message = `The archive ${location} cannot be used: ${why.replace(/\.$/, '')}.`;
  const system = isThemisError(cause) ? undefined : cause;
  return new ThemisError('THEMIS_ARCHIVE_UNAVAILABLE', message, system);
}
