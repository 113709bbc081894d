/** Answers calls about the large values of a cluster. */

import type { ValueService } from '../../store/contract/index.js';
import type { Handlers } from '../frames/index.js';
import { methods, readKeys } from './calls.js';
import type { ServedCalls } from './served-calls.js';
import { ArrivingValue, ServedValue } from './served-streams.js';

export function clusterValueHandlers(
  values: () => ValueService,
  { resources }: ServedCalls,
): Handlers {
  const stage = async (number: number, begun?: Uint8Array): Promise<Uint8Array> => {
    const chunks = resources.add(number, new ArrivingValue());
    try {
      return await values().stage(chunks, begun);
    } finally {
      resources.close(number);
    }
  };
  return {
    [methods.stageValue]: (body) => stage(body.varint()),
    [methods.continueValue]: (body) => stage(body.varint(), Buffer.from(body.rest())),
    [methods.cutValue]: async (body) => resources.find(body.varint(), ArrivingValue)?.cut(),
    [methods.keepValues]: async (body) => {
      const manifests = readKeys(body).map((manifest) => Buffer.from(manifest));
      const kept = await values().keep(manifests, body.left > 0 && body.u8() === 1);
      return Uint8Array.from(kept, Number);
    },
    [methods.abandonValue]: async (body) => values().abandon(body.rest()),
    [methods.readValue]: async (body) => {
      const number = body.varint();
      const [start, end] = [body.varint(), body.varint()];
      const range = { start, ...(end > 0 && { end: end - 1 }) };
      const manifest = Buffer.from(body.rest());
      resources.add(number, new ServedValue(values().read(manifest, range)));
    },
  };
}
