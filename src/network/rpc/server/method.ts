/** Methods of a service as the server runs them: bytes in, bytes out. */
import { messageOf, ThemisError, unpoolFields } from '../../../runtime/base/index.ts';
import { limits } from '../../../runtime/config/index.ts';
import type { FramePort } from '../../../runtime/io/index.ts';
import { checkConfined } from '../method-rights.ts';
import { bytesOfAnswer, type ServerCall } from './server-call.ts';

export type Method = { readonly path: string } & (
  | {
      readonly kind: 'unary';
      run(request: Buffer, call: ServerCall): Uint8Array | Promise<Uint8Array>;
    }
  | {
      /** A `feed` is a list that only its caller ends. */
      readonly kind: 'list' | 'feed';
      run(request: Buffer, call: ServerCall): AsyncIterable<Uint8Array>;
    }
  | {
      readonly kind: 'port';
      readonly messageBytesMax: number;
      /** The port carries the frames inside the messages. */
      readonly carriesFrames?: true;
      run(port: FramePort, call: ServerCall): void;
    }
);

export type MethodOf<Kind extends Method['kind']> = Method & { readonly kind: Kind };

interface MessageCodec<T> {
  encode(message: T): { finish(): Uint8Array };
  decode(bytes: Uint8Array): T;
}

/** The part of ts-proto's definition of a method that matters here. */
export interface ServedMethodDefinition<Request, Response> {
  readonly name: string;
  readonly requestType: MessageCodec<Request>;
  readonly responseType: MessageCodec<Response>;
}

export interface ServiceDefinition {
  readonly fullName: string;
}

/** One request, one answer. */
export function unary<Request, Response>(
  service: ServiceDefinition,
  { name, requestType, responseType }: ServedMethodDefinition<Request, Response>,
  handle: (request: Request, call: ServerCall) => Response | Promise<Response>,
): Method {
  const encode = (response: Response): Uint8Array => responseType.encode(response).finish();
  return {
    kind: 'unary',
    path: `/${service.fullName}/${name}`,
    run: (request, call) => {
      const asked = permitted(requestType, request, call);
      call.request = asked;
      const response = handle(asked, call);
      return response instanceof Promise ? response.then(encode) : encode(response);
    },
  };
}

/** One request, any number of answers. Feeds that yield the same object share its encoding. */
export function list<Request extends object, Response extends object>(
  service: ServiceDefinition,
  { name, requestType, responseType }: ServedMethodDefinition<Request, Response>,
  handle: (request: Request, call: ServerCall) => AsyncIterable<Response>,
  kind: 'list' | 'feed' = 'list',
): Method {
  const encodings = new WeakMap<Response, Uint8Array>();
  const encode = (response: Response): Uint8Array => responseType.encode(response).finish();
  return {
    kind,
    path: `/${service.fullName}/${name}`,
    run: async function* (request, call) {
      const asked = unpoolFields(permitted(requestType, request, call));
      for await (const response of handle(asked, call)) {
        await call.reserve(bytesOfAnswer(response));
        yield kind === 'feed' ? encodings.getOrInsertComputed(response, encode) : encode(response);
      }
    },
  };
}

/** A list without an end, for which a stopping server does not wait. */
export function feed<Request extends object, Response extends object>(
  service: ServiceDefinition,
  method: ServedMethodDefinition<Request, Response>,
  handle: (request: Request, call: ServerCall) => AsyncIterable<Response>,
): Method {
  return list(service, method, handle, 'feed');
}

/** Messages both ways until one side ends the call. The port carries encoded messages. */
export function port(
  service: ServiceDefinition,
  { name }: { readonly name: string },
  handle: (port: FramePort, call: ServerCall) => void,
  messageBytesMax = limits.rpcMessageBytesMax,
): MethodOf<'port'> {
  return { kind: 'port', path: `/${service.fullName}/${name}`, messageBytesMax, run: handle };
}

/** The full name of a method's service. */
export function serviceOf({ path }: Method): string {
  return path.split('/')[1] as string;
}

/** Decodes a request. Throws THEMIS_PERMISSION_DENIED if it leaves its client's sublevels. */
function permitted<T>(codec: MessageCodec<T>, bytes: Uint8Array, { path, peer }: ServerCall): T {
  const request = decoded(codec, bytes);
  if (!peer.confinement) return request;
  const { applications } = peer.share;
  applications?.called(peer.confinement.writable);
  checkConfined(peer.confinement, path, request, applications?.refused);
  return request;
}

export function decoded<T>(codec: MessageCodec<T>, bytes: Uint8Array): T {
  try {
    return codec.decode(bytes);
  } catch (error) {
    const message = `A message cannot be decoded: ${messageOf(error)}`;
    throw new ThemisError('THEMIS_MESSAGE_INVALID', message, error);
  }
}
