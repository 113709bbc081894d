/** Keys that lie in chosen shards, by the rule of docs/internals/CLUSTER.md. */

export const shards = 4;

/** The stored keys of this process's form begin with this. */
export const stored = { prefix: '' };

export type Keys = readonly [a: string, b: string, c: string, d: string];

/** From 1. The slot is the CRC32C modulo 4,096, and each shard is founded with an equal range. */
export function shardOf(key: string): number {
  const crc = Buffer.from(stored.prefix + key).reduce(
    (sum, byte) => crcOfByte((sum ^ byte) & 255) ^ (sum >>> 8),
    -1,
  );
  return Math.floor((~crc & 4095) / (4096 / shards)) + 1;
}

function crcOfByte(byte: number, bits = 8): number {
  if (bits === 0) return byte;
  return crcOfByte(byte % 2 === 0 ? byte >>> 1 : ((byte >>> 1) ^ 0x82f63b78) >>> 0, bits - 1);
}

export function keyIn(shard: number, prefix: string): string {
  let number = 0;
  while (shardOf(`${prefix}${number}`) !== shard) number++;
  return `${prefix}${number}`;
}

/** In ascending order, one in each shard. */
export function spreadKeys(prefix: string): Keys {
  const key = (shard: number, name: string) => keyIn(shard, `${prefix}${name}`);
  return [key(1, 'a'), key(2, 'b'), key(3, 'c'), key(4, 'd')];
}
