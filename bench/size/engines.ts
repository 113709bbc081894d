/** The stores of the suite `size`, each with its default options and JSON values. */
import fs from 'node:fs';
import type { JsonRecord } from './records.ts';

/** The copies of the data that each engine keeps. */
export const engineReplicas = {
  themis: 1,
  'themis-replicas': 3,
  'themis-node': 1,
  'classic-level': 1,
} as const;
export type EngineName = keyof typeof engineReplicas;

export interface RecordPut {
  readonly type: 'put';
  readonly key: string;
  readonly value: JsonRecord;
}

export interface RecordStore {
  /** Resolves when the puts are synced. */
  batch(puts: RecordPut[]): Promise<unknown>;
  get(key: string): Promise<JsonRecord | undefined>;
  /** Only Themis keeps a history. */
  contents?(): Promise<{ readonly historyBytes: number }>;
  close(): Promise<void>;
}

const json = { valueEncoding: 'json' } as const;

/** Imports the code of this engine alone, and returns the function that opens a folder. */
export async function importEngine(
  name: EngineName,
): Promise<(folder: string) => Promise<RecordStore>> {
  if (name === 'classic-level') {
    const { ClassicLevel } = await import('classic-level');
    return async (folder) => {
      const db = new ClassicLevel<string, JsonRecord>(folder, json);
      await db.open();
      return {
        batch: (puts) => db.batch(puts, { sync: true }),
        get: (key) => db.get(key),
        close: () => db.close(),
      };
    };
  }
  const { open, connect, startNode } = await import('../../src/index.ts');
  if (name !== 'themis-node') {
    const options = name === 'themis' ? json : { ...json, replicas: engineReplicas[name] };
    return (folder) => open<string, JsonRecord>(folder, options);
  }
  return async (directory) => {
    // The folder keeps the address of its first start.
    const listen = isEmpty(directory) ? '127.0.0.1:0' : undefined;
    const node = await startNode({ directory, listen, certificates: null });
    await node.whenReady();
    const db = await connect<string, JsonRecord>(node.address, { ...json, insecure: true });
    return {
      batch: (puts) => db.batch(puts),
      get: (key) => db.get(key),
      close: () => db.close().then(() => node.stop()),
    };
  };
}

function isEmpty(folder: string): boolean {
  return fs.readdirSync(folder).length === 0;
}
