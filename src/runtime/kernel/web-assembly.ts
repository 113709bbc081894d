/** The part of WebAssembly that is used here; neither ES2023's nor Node's types declare it. */

interface Memory {
  readonly buffer: ArrayBuffer;
}

interface Global {
  readonly Memory: new (options: { readonly initial: number; readonly maximum: number }) => Memory;
  readonly Module: new (bytes: Uint8Array) => object;
  readonly Instance: new (
    module: object,
    imports: Readonly<Record<string, Readonly<Record<string, unknown>>>>,
  ) => { readonly exports: Readonly<Record<string, unknown>> };
}

declare const WebAssembly: Global;

/** Bytes in a page of memory. */
export const pageBytes = 65_536;

/**
 * Zeroed memory of fixed size. V8 reserves 10 GiB of address space for it, whatever its size, and
 * throws a RangeError if it cannot.
 */
export function allocatePages(pages: number): Memory {
  return new WebAssembly.Memory({ initial: pages, maximum: pages });
}

/**
 * The exports of a module that is instantiated over a memory, imported as `kernel.memory`. Throws a
 * CompileError when the module, or one of its instructions, is not known.
 */
export function instantiate(bytes: Uint8Array, memory: Memory): Readonly<Record<string, unknown>> {
  return new WebAssembly.Instance(new WebAssembly.Module(bytes), { kernel: { memory } }).exports;
}
