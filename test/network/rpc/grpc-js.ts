/** A client of grpc-js for the service `Sharding`. */
import {
  type ChannelCredentials,
  Client,
  type MethodDefinition,
  type ServiceError,
} from '@grpc/grpc-js';
import { decodeBytesMessage, encodeBytesMessage } from '../../../src/network/rpc/bytes-message.ts';
import { errorOf } from '../../../src/network/rpc/error-status.ts';
import {
  GetRequest,
  GetResponse,
  ScanRequest,
  ScanResponse,
  ShardingServiceDefinition,
} from '../../../src/network/rpc/generated/themis/v1/sharding.ts';
import { must } from '../../../src/runtime/base/index.ts';

type Call = MethodDefinition<Buffer, Buffer>;

const same = (bytes: Buffer): Buffer => bytes;

function definition(name: string, requestStream: boolean, responseStream: boolean): Call {
  return {
    path: `/${ShardingServiceDefinition.fullName}/${name}`,
    requestStream,
    responseStream,
    requestSerialize: same,
    requestDeserialize: same,
    responseSerialize: same,
    responseDeserialize: same,
  };
}

const get = definition('Get', false, false);
const scan = definition('Scan', false, true);
const session = definition('Session', true, true);
const options = { 'grpc.max_receive_message_length': -1 };

export class GrpcJsClient {
  readonly #client: Client;

  constructor(address: string, credentials: ChannelCredentials) {
    this.#client = new Client(address, credentials, options);
  }

  get(key: string, timeoutMs: number): Promise<Buffer | undefined> {
    const request = GetRequest.encode({ key: Buffer.from(key), maxStalenessMs: 0 }).finish();
    return new Promise((resolve, reject) => {
      const deadline = { deadline: Date.now() + timeoutMs };
      this.#client.makeUnaryRequest(
        get.path,
        same,
        same,
        Buffer.from(request),
        deadline,
        (error, answer) => {
          if (error !== null) reject(received(error));
          else resolve(GetResponse.decode(must(answer, 'an answer')).value);
        },
      );
    });
  }

  async scan(): Promise<Buffer[]> {
    const request = ScanRequest.encode({
      range: undefined,
      limit: 0,
      reverse: false,
      maxStalenessMs: 0,
    });
    const path = scan.path;
    const call = this.#client.makeServerStreamRequest(
      path,
      same,
      same,
      Buffer.from(request.finish()),
    );
    const values: Buffer[] = [];
    for await (const answer of call) {
      for (const { value } of ScanResponse.decode(answer).entries) values.push(value);
    }
    return values;
  }

  /** Sends frames over one call, ends it, and resolves with what came back. */
  echo(frames: readonly Uint8Array[]): Promise<Buffer[]> {
    const call = this.#client.makeBidiStreamRequest(session.path, same, same);
    const answers: Buffer[] = [];
    return new Promise((resolve, reject) => {
      call.on('data', (message: Buffer) => {
        for (const frame of decodeBytesMessage(message)) answers.push(Buffer.from(frame));
        if (answers.length === frames.length) call.end();
      });
      call.on('error', (error: ServiceError) => reject(received(error)));
      call.on('end', () => resolve(answers));
      for (const frame of frames) call.write(Buffer.from(encodeBytesMessage([frame])));
    });
  }

  close(): void {
    this.#client.close();
  }
}

function received({ code, details, metadata }: ServiceError): Error {
  const [bytes] = metadata.get('grpc-status-details-bin');
  return errorOf({ code, message: details, details: Buffer.isBuffer(bytes) ? bytes : null });
}
