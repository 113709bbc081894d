/** grpc.reflection.v1 and v1alpha: definitions of the services, for tools such as grpcurl. */
import { descriptors } from '../generated/descriptors.ts';
import {
  ServerReflectionDefinition,
  ServerReflectionRequest,
  ServerReflectionResponse,
} from '../generated/grpc/reflection/v1/reflection.ts';
import { decoded, type Method, port, serviceOf } from '../server/method.ts';
import { statusCodes } from '../status-codes.ts';

type ReflectionAnswer = NonNullable<ServerReflectionResponse['messageResponse']>;
type FileTest = (file: (typeof descriptors)[number]) => boolean;

const notFound: ReflectionAnswer = {
  $case: 'errorResponse',
  value: { errorCode: statusCodes.NOT_FOUND, errorMessage: 'This node does not define that.' },
};

/** Lists the services of `methods` and its own. */
export function reflectionService(methods: readonly Method[]): Method[] {
  const own = ServerReflectionDefinition;
  // v1alpha has the same messages under another name. Python's client speaks no other.
  const versions = [own, { fullName: own.fullName.replace('.v1.', '.v1alpha.') }];
  const names = [...versions.map(({ fullName }) => fullName), ...methods.map(serviceOf)];
  const service = [...new Set(names)].sort().map((name) => ({ name }));
  const answer = ({ messageRequest: request }: ServerReflectionRequest): ReflectionAnswer => {
    switch (request?.$case) {
      case 'listServices':
        return { $case: 'listServicesResponse', value: { service } };
      case 'fileByFilename':
        return fileWith(({ name }) => name === request.value);
      case 'fileContainingSymbol':
        return fileWith(defines(request.value));
      case 'allExtensionNumbersOfType': {
        const value = { baseTypeName: request.value, extensionNumber: [] };
        const isKnown = descriptors.some(defines(request.value));
        return isKnown ? { $case: 'allExtensionNumbersResponse', value } : notFound;
      }
      default:
        return notFound;
    }
  };
  return versions.map((version) =>
    port(version, own.methods.serverReflectionInfo, (messages) => {
      messages.listener = {
        received: (message) => {
          const originalRequest = decoded(ServerReflectionRequest, message);
          const messageResponse = answer(originalRequest);
          const response = { validHost: '', originalRequest, messageResponse };
          if (!messages.send(ServerReflectionResponse.encode(response).finish())) messages.pause();
        },
        drained: () => messages.resume(),
        ended: () => undefined,
      };
    }),
  );
}

function defines(symbol: string): FileTest {
  return ({ symbols }) => symbols.some((one) => one === symbol);
}

/** The matching file, followed by its transitive imports. */
function fileWith(isWanted: FileTest): ReflectionAnswer {
  const file = descriptors.find(isWanted);
  if (file === undefined) return notFound;
  const files = new Set([file]);
  for (const { imports } of files) {
    for (const one of descriptors) if (imports.some((name) => name === one.name)) files.add(one);
  }
  const fileDescriptorProto = [...files].map(({ bytes }) => Buffer.from(bytes, 'base64'));
  return { $case: 'fileDescriptorResponse', value: { fileDescriptorProto } };
}
