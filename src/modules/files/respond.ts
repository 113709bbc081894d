/** Answers a web Request with a file, by the rules of RFC 9110 for conditions and ranges. */
import { MIMEType } from 'node:util';
import { create as contentDisposition } from 'content-disposition';
import { allowsRange, fresh, preconditionFailed } from 'fresh';
import { combineRanges, parse as parseRange } from 'range-parser';
import { shown } from '../../api/level/index.ts';
import { invalid } from '../../runtime/base/index.ts';
import { optionsAmong } from '../common/index.ts';
import { checkedString } from './file-arguments.ts';
import type { FileInfo, ReadableFile, RespondOptions } from './types.ts';

/** Types in which a browser runs no script of the site's origin. A subtype with `+xml` can. */
const passiveType =
  /^(?:image\/(?:png|jpeg|gif|webp|avif)|(?:audio|video)\/[\w.-]+|application\/pdf|text\/plain)$/;

export async function respond(
  request: Pick<Request, 'method' | 'headers'>,
  open: () => Promise<ReadableFile | undefined>,
  given: RespondOptions | undefined,
): Promise<Response> {
  const options = checkedOptions(given);
  if (typeof request?.headers?.get !== 'function') {
    throw invalid(
      'respond takes a web Request; for node:http, give { method, headers: new Headers(headers) }.',
    );
  }
  const { method } = request;
  if (method !== 'GET' && method !== 'HEAD') return empty(405, { allow: 'GET, HEAD' });
  await using file = await open();
  if (file === undefined) return empty(404, {});

  const asked = Object.fromEntries(request.headers);
  const cached: Record<string, string> = {
    etag: `"${file.version}"`,
    'last-modified': new Date(file.modifiedMs).toUTCString(),
    'cache-control': 'private, no-cache',
  };
  const validators = { getHeader: (name: string) => cached[name] };
  if (preconditionFailed(asked, validators)) return empty(412, cached);
  if (fresh(asked, validators)) return empty(304, cached);

  const isRanged = method === 'GET' && allowsRange(asked, validators);
  const { code, type, ranges } = parseRange(file.bytes, (isRanged && asked['range']) || '');
  // The code 2 stands for ranges that are well formed, and lie beyond the end.
  if (type === 'bytes' && code === 2 && ranges.length === 0) {
    return empty(416, { ...cached, 'content-range': `bytes */${file.bytes}` });
  }
  // A server may answer several ranges with the whole file.
  const [first, second] = type === 'bytes' ? combineRanges(ranges) : [];
  const range = second === undefined ? first : undefined;
  const [start, end] = range ? [range.start, range.end + 1] : [0, file.bytes];
  const headers = new Headers({
    ...cached,
    ...contentHeaders(file, options),
    'accept-ranges': 'bytes',
    'content-length': String(end - start),
    ...(range && { 'content-range': `bytes ${range.start}-${range.end}/${file.bytes}` }),
  });
  const body = method === 'HEAD' ? null : file.stream({ start, end });
  return new Response(body, { status: range ? 206 : 200, headers });
}

function checkedOptions(given: RespondOptions | undefined): RespondOptions {
  const { disposition, filename } = optionsAmong(given, ['disposition', 'filename']);
  if (![undefined, 'inline', 'attachment'].includes(disposition)) {
    throw invalid(`disposition is ${shown(disposition)}; give 'inline' or 'attachment'.`);
  }
  if (filename !== undefined) checkedString('filename', filename);
  return { disposition, filename };
}

function contentHeaders({ name, contentType }: FileInfo, options: RespondOptions) {
  const type = parsedType(contentType);
  const isPassive = passiveType.test(type.essence);
  const { filename = name.slice(name.lastIndexOf('/') + 1) } = options;
  const { disposition = isPassive ? 'inline' : 'attachment' } = options;
  return {
    'content-type': type.toString(),
    'content-disposition': contentDisposition(filename.toWellFormed(), { type: disposition }),
    'x-content-type-options': 'nosniff',
    // Browsers' own viewers of PDF and video fail in a sandbox.
    ...(!isPassive && { 'content-security-policy': 'sandbox' }),
  };
}

/** The type is the uploader's text. Its serialized form has one type, and no control character. */
function parsedType(text: string): MIMEType {
  try {
    return new MIMEType(text);
  } catch {
    return new MIMEType('application/octet-stream');
  }
}

function empty(status: number, headers: Record<string, string>): Response {
  return new Response(null, { status, headers });
}
