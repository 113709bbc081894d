// outbox.mjs
import { randomUUID } from 'node:crypto';
import { pipeline } from 'node:stream/promises';

const badPosition = [
  'THEMIS_REVISION_COMPACTED',
  'THEMIS_POSITION_FOREIGN',
  'THEMIS_CONFIG_INVALID',
];

export function openOutbox(db) {
  // The braces give the events one order, also in a cluster.
  const outbox = db.sublevel('{outbox}', { valueEncoding: 'json', ttlMs: 3_600_000 });
  const publish = (tx, event) => tx.in(outbox).put(randomUUID(), event);

  async function* messages(since, signal) {
    try {
      const watch = outbox.watch({ since, signal, ordered: true });
      if (since === undefined) yield `id: ${await watch.started()}\nevent: start\ndata:\n\n`;
      for await (const { position, changes } of watch) {
        const events = changes.filter(({ type }) => type === 'put').map(({ value }) => value);
        if (events.length > 0) yield `id: ${position}\ndata: ${JSON.stringify(events)}\n\n`;
      }
    } catch (error) {
      if (since === undefined || !badPosition.includes(error.code)) throw error;
      yield* messages(undefined, signal);
    }
  }

  async function serve(request, response) {
    const gone = new AbortController();
    response.on('close', () => gone.abort());
    response.writeHead(200, {
      'content-type': 'text/event-stream',
      'cache-control': 'no-cache, no-transform', // or compression holds the events back
      'x-accel-buffering': 'no', // the same for nginx
    });
    response.flushHeaders();
    try {
      await pipeline(messages(request.headers['last-event-id'], gone.signal), response);
    } catch (error) {
      const hasLeft = ['THEMIS_ABORTED', 'ERR_STREAM_PREMATURE_CLOSE'].includes(error.code);
      if (!hasLeft) console.error(error); // the browser connects again
    }
  }

  return { publish, serve };
}
