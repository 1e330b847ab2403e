/**
 * gRPC server reflection (v1 and v1alpha, which have the same messages). It serves the descriptor sets that `buf build`
 * generates from `proto/fencepost/v1` and `proto/standard`. The stock implementation is not used because
 * protobufjs writes descriptors with relative type names, which strict clients reject (grpc-node #3018).
 */
import type { Server, ServerDuplexStream } from '@grpc/grpc-js';
import { elementsProblem } from '../../wire/public/elements.js';
import { servedDescriptors } from '../schema.js';
import type { CallAccounts } from './http2.js';
import protobuf from 'protobufjs';
import descriptor from 'protobufjs/ext/descriptor/index.js';

const NOT_FOUND = 5;
const UNIMPLEMENTED = 12;

// The request and response of grpc.reflection.v1, reduced to the fields that a server without extensions needs.
const { root } = protobuf.parse(`
  syntax = "proto3";
  message Request {
    string host = 1;
    oneof message_request {
      string file_by_filename = 3;
      string file_containing_symbol = 4;
      Extension file_containing_extension = 5;
      string all_extension_numbers_of_type = 6;
      string list_services = 7;
    }
  }
  message Extension { string containing_type = 1; int32 extension_number = 2; }
  message Response {
    string valid_host = 1;
    Request original_request = 2;
    oneof message_response {
      Files file_descriptor_response = 4;
      Services list_services_response = 6;
      Fault error_response = 7;
    }
  }
  message Files { repeated bytes file_descriptor_proto = 1; }
  message Services { repeated Service service = 1; }
  message Service { string name = 1; }
  message Fault { int32 error_code = 1; string error_message = 2; }
`);
root.resolveAll();
const REQUEST = root.lookupType('Request');
const RESPONSE = root.lookupType('Response');

interface ReflectionRequest {
  /** Which member of the oneof is set. */
  readonly messageRequest?: string;
  readonly fileByFilename?: string;
  readonly fileContainingSymbol?: string;
}

interface Index {
  readonly services: readonly string[];
  /** File name → the bytes of its descriptor and of all that it imports. */
  readonly files: ReadonlyMap<string, readonly Uint8Array[]>;
  /** Full name of any declaration → its file's name. */
  readonly symbols: ReadonlyMap<string, string>;
}

/** Registers both versions of the reflection service. */
export function addReflection(server: Server, accounts: Pick<CallAccounts, 'of'>): void {
  const index = readIndex(servedDescriptors());
  for (const version of ['v1', 'v1alpha']) {
    server.addService(
      {
        ServerReflectionInfo: {
          path: `/grpc.reflection.${version}.ServerReflection/ServerReflectionInfo`,
          requestStream: true,
          responseStream: true,
          requestSerialize: (bytes: Buffer) => bytes,
          requestDeserialize: (bytes: Buffer) => bytes,
          responseSerialize: (bytes: Buffer) => bytes,
          responseDeserialize: (bytes: Buffer) => bytes,
        },
      },
      {
        ServerReflectionInfo: (stream: ServerDuplexStream<Buffer, Buffer>) => {
          const account = accounts.of(stream)?.bidirectional();
          // A client that goes away shows up as an error here.
          stream.on('error', () => undefined);
          stream.on('data', (bytes: Buffer) => {
            account?.requestTaken();
            const response = respond(index, bytes);
            account?.responseQueued(response.length);
            // A response can be a thousand times the size of its request, so reading pauses under backpressure.
            if (!stream.write(response, () => account?.responseSent(response.length))) stream.pause();
          });
          stream.on('drain', () => {
            stream.resume();
          });
          stream.on('end', () => {
            stream.end();
          });
        },
      },
    );
  }
}

function respond(index: Index, bytes: Buffer): Buffer {
  let request: ReflectionRequest;
  try {
    if (elementsProblem(REQUEST, bytes) !== undefined) throw new RangeError('too many elements');
    request = REQUEST.decode(bytes) as unknown as ReflectionRequest;
  } catch {
    return Buffer.from(
      RESPONSE.encode({
        errorResponse: { errorCode: 3, errorMessage: 'the message is not a reflection request' },
      }).finish(),
    );
  }
  return Buffer.from(RESPONSE.encode({ originalRequest: request, ...responseTo(index, request) }).finish());
}

function responseTo(index: Index, request: ReflectionRequest): object {
  const { messageRequest: kind, fileByFilename: file = '', fileContainingSymbol: symbol = '' } = request;
  if (kind === 'listServices') return { listServicesResponse: { service: index.services.map((name) => ({ name })) } };
  if (kind === 'fileByFilename') return filesOrError(index, file, `file ${file}`);
  if (kind === 'fileContainingSymbol') return filesOrError(index, index.symbols.get(symbol), `symbol ${symbol}`);
  return { errorResponse: { errorCode: UNIMPLEMENTED, errorMessage: 'extensions are not supported' } };
}

function filesOrError(index: Index, file: string | undefined, what: string): object {
  const found = file === undefined ? undefined : index.files.get(file);
  if (found === undefined)
    return { errorResponse: { errorCode: NOT_FOUND, errorMessage: `${what} is not served here` } };
  return { fileDescriptorResponse: { fileDescriptorProto: found } };
}

/** The lists in which a descriptor declares names. */
const DECLARATIONS = ['messageType', 'nestedType', 'enumType', 'field', 'oneofDecl', 'service', 'method'] as const;

interface Descriptor extends Partial<Record<(typeof DECLARATIONS)[number] | 'value', readonly Descriptor[]>> {
  readonly name: string;
}
interface FileDescriptor extends Descriptor {
  readonly package: string;
  readonly dependency: readonly string[];
  readonly service: readonly Descriptor[];
}

/** Returns the full names that `parent` declares. An enum's values are in the same scope as the enum. */
function symbolsIn(scope: string, parent: Descriptor): string[] {
  return DECLARATIONS.flatMap((list) => parent[list] ?? []).flatMap((child) => [
    ...[child, ...(child.value ?? [])].map(({ name }) => `${scope}.${name}`),
    ...symbolsIn(`${scope}.${child.name}`, child),
  ]);
}

function readIndex(set: Uint8Array): Index {
  const { file: descriptors } = descriptor.FileDescriptorSet.decode(set) as unknown as {
    readonly file: readonly FileDescriptor[];
  };
  const raw = rawFiles(set);
  const bytes = new Map(descriptors.map(({ name }, at) => [name, raw[at]] as const));
  const byName = new Map(descriptors.map((file) => [file.name, file] as const));
  const symbols = new Map(
    descriptors.flatMap((file) => symbolsIn(file.package, file).map((symbol) => [symbol, file.name] as const)),
  );
  const services = descriptors.flatMap((file) => file.service.map(({ name }) => `${file.package}.${name}`));
  const closure = (name: string, seen = new Set<string>()): Set<string> => {
    if (seen.has(name)) return seen;
    seen.add(name);
    for (const dependency of byName.get(name)?.dependency ?? []) closure(dependency, seen);
    return seen;
  };
  const files = new Map(
    descriptors.map(({ name }) => [name, [...closure(name)].flatMap((each) => bytes.get(each) ?? [])] as const),
  );
  return { services, files, symbols };
}

/** Returns the raw bytes of each descriptor. Decoding and encoding them again could drop unknown fields. */
function rawFiles(set: Uint8Array): Uint8Array[] {
  const reader = protobuf.Reader.create(set);
  const files: Uint8Array[] = [];
  while (reader.pos < reader.len) {
    const tag = reader.uint32();
    if (tag === ((1 << 3) | 2)) files.push(reader.bytes());
    else reader.skipType(tag & 7);
  }
  return files;
}
