/**
 * gRPC server reflection (v1 and v1alpha, which have the same messages). The stock implementation is not used because
 * it serves descriptors with relative type names, which strict clients reject (grpc-node #3018).
 */
import { type Server, type ServerDuplexStream, status } from '@grpc/grpc-js';
import { encode, type Init } from '../../../wire/codec/message.js';
import { FILES, type ServedFile } from '../../../wire/generated/descriptors.js';
import { ServerReflectionRequest, ServerReflectionResponse } from '../../../wire/generated/grpc.js';
import { decodeRequest } from '../../../wire/public/elements.js';
import type { CallAccounts } from './http2.js';

type Response = Init<ServerReflectionResponse>;

/** Registers both versions of the reflection service. */
export function addReflection(server: Server, accounts: Pick<CallAccounts, 'of'>): void {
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
            const response = respond(bytes);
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

function respond(bytes: Buffer): Buffer {
  const { message } = decodeRequest(ServerReflectionRequest, bytes);
  const response =
    message === undefined
      ? error(status.INVALID_ARGUMENT, 'the message is not a reflection request')
      : responseTo(message);
  return encode(ServerReflectionResponse, { originalRequest: message, ...response });
}

function responseTo({
  listServices,
  fileByFilename: file,
  fileContainingSymbol: symbol,
}: ServerReflectionRequest): Response {
  if (listServices !== undefined)
    return { listServicesResponse: { service: FILES.flatMap(({ services }) => services.map((name) => ({ name }))) } };
  if (file !== undefined) return descriptorsOf(`file ${file}`, ({ name }) => name === file);
  if (symbol !== undefined) return descriptorsOf(`symbol ${symbol}`, ({ symbols }) => symbols.includes(symbol));
  return error(status.UNIMPLEMENTED, 'extensions are not supported');
}

/** Responds with the file that matches, and with all that it imports. */
function descriptorsOf(what: string, matches: (file: ServedFile) => boolean): Response {
  const files = new Set(FILES.filter(matches));
  if (files.size === 0) return error(status.NOT_FOUND, `${what} is not served here`);
  // The loop also visits the files that it adds.
  for (const { imports } of files) for (const file of FILES) if (imports.includes(file.name)) files.add(file);
  return {
    fileDescriptorResponse: { fileDescriptorProto: [...files].map(({ base64 }) => Buffer.from(base64, 'base64')) },
  };
}

function error(errorCode: number, errorMessage: string): Response {
  return { errorResponse: { errorCode, errorMessage } };
}
