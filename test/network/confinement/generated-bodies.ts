/** Bodies for any row of the table of calls: generated from its codecs, recorded, or mutated. */
import { readFileSync } from 'node:fs';
import type { NamedMethod } from '../../../src/network/session/calls/table.ts';
import { ByteReader, isThemisError } from '../../../src/runtime/base/index.ts';
import { type BodyWriter, bodyOf } from '../../../src/runtime/codec/index.ts';
import type { RandomStream } from '../../../src/runtime/io/index.ts';

/** Values that the node knows, so that a call gets past its first check. */
export interface KnownValues {
  readonly numbers: readonly number[];
  readonly bytes: readonly Buffer[];
}

const wire = new URL('../session/wire.txt', import.meta.url);
const recorded = [...readFileSync(wire, 'utf8').matchAll(/^> (\d+) ?(\w*)$/gm)];

const edges = [127, 128, 4_096, 65_537, 2 ** 31, 2 ** 32, Number.MAX_SAFE_INTEGER];
const scalars = [null, true, 0, 1, -1, 0.5, 1_000, 1e300, '', 'a', '!shop!a', [], {}, [null]];
const shapes = [
  { after: 0 },
  { id: 'a' },
  { kind: 'acquire', name: '!shop!a', id: 'a', holder: 'a', ttlMs: 5_000, waitMs: 0 },
  { kind: 'renew', name: '!shop!a', token: 1 },
  { kind: 'expect', group: 1, id: 1, query: { from: '', listsKeys: false } },
  { kind: 'digest', group: 1, id: 1 },
  { sums: [60], slotSeconds: 0 },
  { sinceMs: 0, level: 'info', limit: 1 },
  [['called', 'running', true]],
  [0, 0, 0, 0],
];

export const pick = <T>(random: RandomStream, all: readonly T[]): T => {
  return all[random.below(all.length)] as T;
};

/** Answers each read of a codec with a random value, and writes that value to a body. */
class GeneratingReader extends ByteReader<Buffer> {
  readonly #out: BodyWriter;
  readonly #random: RandomStream;
  readonly #known: KnownValues;
  #readsLeft = 200;

  constructor(out: BodyWriter, random: RandomStream, known: KnownValues) {
    super('A body', Buffer.alloc(0));
    [this.#out, this.#random, this.#known] = [out, random, known];
  }

  override get left(): number {
    return this.#random.below(2);
  }

  override u8(): number {
    const byte = this.#pick(this.#random.chance(0.8) ? [0, 1] : [2, 3, 9, 0x19, 0x45, 0xff]);
    this.#out.u8(byte);
    return byte;
  }

  override varint(): number {
    const pools = [[0, 1], [1, 2, 3], [1, 2, 3], [1, 2], [0, 1], this.#known.numbers];
    const number = this.#pick(this.#random.chance(0.1) ? edges : this.#pick(pools));
    this.#out.varint(number);
    return number;
  }

  override blob(): Buffer {
    const bytes = this.#pick(this.#known.bytes);
    this.#out.blob(bytes);
    return bytes;
  }

  override rest(): Buffer {
    const bytes = this.#pick(this.#known.bytes);
    this.#out.rest(bytes);
    return bytes;
  }

  override json(): unknown {
    const value = this.#random.chance(0.3) ? this.#pick(scalars) : this.#varied(this.#pick(shapes));
    this.#out.rest(Buffer.from(JSON.stringify(value)));
    return value;
  }

  #varied(value: unknown): unknown {
    if (typeof value !== 'object' || value === null) return value;
    const vary = (one: unknown) =>
      this.#random.chance(0.2) ? this.#pick(scalars) : this.#varied(one);
    if (Array.isArray(value)) return value.map(vary);
    return Object.fromEntries(Object.entries(value).map(([name, one]) => [name, vary(one)]));
  }

  #pick<T>(all: readonly T[]): T {
    this.check(this.#readsLeft-- > 0, 'a list is longer than the body');
    return pick(this.#random, all);
  }
}

function generated({ takes }: NamedMethod, random: RandomStream, known: KnownValues): Buffer {
  const body = bodyOf((out) => {
    const reader = new GeneratingReader(out, random, known);
    try {
      for (const argument of takes) argument.read(reader);
    } catch (error) {
      // The node gets the body up to the value that the codec has refused.
      if (!isThemisError(error, 'THEMIS_MESSAGE_INVALID')) throw error;
    }
  });
  return Buffer.from(body);
}

function mutated(body: Buffer, random: RandomStream): Buffer {
  const at = random.below(body.length + 1);
  const byte = Buffer.of(random.chance(0.5) ? random.below(4) : random.below(256));
  const [head, tail] = [body.subarray(0, at), body.subarray(at + 1)];
  return Buffer.concat(pick(random, [[head], [head, byte, tail], [head, tail], [body, byte]]));
}

export function bodyFor(method: NamedMethod, random: RandomStream, known: KnownValues): Buffer {
  if (random.chance(0.7)) return generated(method, random, known);
  if (random.chance(0.5)) return mutated(generated(method, random, known), random);
  const own = recorded.filter(([, number]) => Number(number) === method.number);
  // The recorded calls name the shard 130, which no node has.
  const hex = (pick(random, own)[2] ?? '').replace(/^8201/, '01');
  return mutated(Buffer.from(hex, 'hex'), random);
}
