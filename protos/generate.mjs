/**
 * Makes src/network/rpc/generated from the protos: types and codecs by ts-proto, and the definitions
 * themselves for the reflection service. Needs no protoc: buf has a compiler of its own.
 */
import { execFileSync } from 'node:child_process';
import { writeFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { fromBinary, fromJsonString, toBinary, toJsonString } from '@bufbuild/protobuf';
import { FileDescriptorProtoSchema, FileDescriptorSetSchema } from '@bufbuild/protobuf/wkt';

const buf = createRequire(import.meta.url).resolve('@bufbuild/buf/bin/buf');

function run(...args) {
  const options = { stdio: ['ignore', 'pipe', 'inherit'], maxBuffer: 1 << 26 };
  return execFileSync(process.execPath, [buf, ...args], options);
}

run('generate', 'protos', '--template', 'protos/buf.gen.yaml');
const set = run('build', 'protos', '-o', '-');
const built = fromBinary(FileDescriptorSetSchema, set).file;
const reflection = built.find((file) => file.package === 'grpc.reflection.v1');
const files = [...built, asV1alpha(reflection)].map((file) => ({
  name: file.name,
  imports: file.dependency,
  symbols: [
    ...file.service.flatMap(namesOfService),
    ...file.enumType.flatMap(namesOfEnum),
    ...file.messageType.flatMap(namesOfMessage),
  ].map((name) => `${file.package}.${name}`),
  bytes: Buffer.from(toBinary(FileDescriptorProtoSchema, file)).toString('base64'),
}));
writeFileSync(
  'src/network/rpc/generated/descriptors.ts',
  `/** Each proto: its name, imports and symbols, and its FileDescriptorProto in base64. */
export const descriptors = ${JSON.stringify(files, null, 2)} as const;
`,
);

/** The older version of reflection has the same messages in another package. */
function asV1alpha(file) {
  const text = toJsonString(FileDescriptorProtoSchema, file);
  return fromJsonString(FileDescriptorProtoSchema, text.replace(/reflection[./]v1/g, '$&alpha'));
}

function namesOfService({ name, method }) {
  return [name, ...method.map((one) => `${name}.${one.name}`)];
}

/** Values are in the scope of their enum's parent. */
function namesOfEnum({ name, value }) {
  return [name, ...value.map((one) => one.name)];
}

function namesOfMessage({ name, nestedType, enumType, field, oneofDecl }) {
  const inner = [
    ...nestedType.flatMap(namesOfMessage),
    ...enumType.flatMap(namesOfEnum),
    ...[...field, ...oneofDecl].map((one) => one.name),
  ];
  return [name, ...inner.map((one) => `${name}.${one}`)];
}
