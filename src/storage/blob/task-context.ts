/** The dependencies and caches of blob tasks, in a thread or inline. */
import { bufferOf } from '../../runtime/base/index.ts';
import type { FileSystem } from '../../runtime/io/index.ts';
import {
  Coder,
  type CodingKernel,
  type Kernel,
  Slab,
  type SlabMemory,
} from '../../runtime/kernel/index.ts';
import { FragmentReader } from '../device/index.ts';
import type { Code } from './redundancy.ts';

export interface TaskDeps {
  readonly fileSystem: FileSystem;
  readonly kernel: Kernel;
  readonly coding: CodingKernel;
}

/** A slab as it is sent to a thread. */
export interface PostedSlab extends SlabMemory {
  readonly id: number;
}

/** Enough for the slabs of two stores: to write, to read and to decompress. */
const slabsMax = 6;

/** Keeps slabs, coders and open files between tasks. */
export class TaskContext {
  readonly kernel: Kernel;
  readonly fileSystem: FileSystem;
  readonly #coding: CodingKernel;
  readonly #coders = new Map<string, Coder>();
  /** Oldest first. */
  readonly #slabs = new Map<number, Slab>();
  #scratch: Slab | null = null;
  #reader: { readonly clusterId: string; readonly reader: FragmentReader } | null = null;

  constructor({ fileSystem, kernel, coding }: TaskDeps) {
    this.fileSystem = fileSystem;
    this.kernel = kernel;
    this.#coding = coding;
  }

  /** This thread's view of a store's slab. */
  slabOf(posted: PostedSlab): Slab {
    const known = this.#slabs.get(posted.id);
    if (known !== undefined) return known;
    if (this.#slabs.size === slabsMax) this.#dropOldest();
    const slab = Slab.over(posted);
    this.#slabs.set(posted.id, slab);
    return slab;
  }

  /** Memory of this thread, with at least `bytes`; valid until the next call. */
  scratch(bytes: number): Slab {
    if (this.#scratch === null || this.#scratch.byteLength < bytes) {
      this.#scratch?.close();
      this.#scratch = Slab.allocate(2 ** Math.ceil(Math.log2(bytes)));
    }
    return this.#scratch;
  }

  /** The code must have parity. */
  coderOf({ data, parity }: Code): Coder {
    const name = `${data}+${parity}`;
    let coder = this.#coders.get(name);
    if (coder === undefined) {
      coder = new Coder({ data, parity }, this.#coding);
      this.#coders.set(name, coder);
    }
    return coder;
  }

  /** Cached with its open files, for one cluster at a time. */
  readerOf(clusterId: Uint8Array): FragmentReader {
    const name = bufferOf(clusterId).toString('hex');
    if (this.#reader?.clusterId === name) return this.#reader.reader;
    this.#reader?.reader.close();
    const deps = { fileSystem: this.fileSystem, kernel: this.kernel, clusterId };
    this.#reader = { clusterId: name, reader: new FragmentReader(deps) };
    return this.#reader.reader;
  }

  close(): void {
    for (const slab of this.#slabs.values()) slab.close();
    this.#slabs.clear();
    this.#scratch?.close();
    this.#scratch = null;
    this.#reader?.reader.close();
    for (const coder of this.#coders.values()) coder.close();
    this.#coders.clear();
    this.#reader = null;
  }

  #dropOldest(): void {
    for (const [id, slab] of this.#slabs) {
      slab.close();
      this.#slabs.delete(id);
      return;
    }
  }
}
