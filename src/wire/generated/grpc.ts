// Generated from the .proto files by `npm run generate`. Do not edit.
import * as runtime from '../codec/message.js';
import type { FieldReader } from '../codec/reader.js';
import type { FieldWriter } from '../codec/writer.js';

export const ServingStatus = {
  labels: ['unknown', 'serving', 'not_serving', 'service_unknown'],
  names: ['UNKNOWN', 'SERVING', 'NOT_SERVING', 'SERVICE_UNKNOWN'],
} as const;
export type ServingStatus = (typeof ServingStatus.labels)[number];

export interface HealthCheckRequest {
  readonly service: string;
}

export const HealthCheckRequest: runtime.MessageType<HealthCheckRequest> = {
  name: 'grpc.health.v1.HealthCheckRequest',
  fields: [{ id: 1, name: 'service', protoName: 'service', kind: 'string' }],
  read: readHealthCheckRequest,
  write: writeHealthCheckRequest,
};

function readHealthCheckRequest(from: FieldReader, outer: number): HealthCheckRequest {
  let $service: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $service = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { service: $service };
}

function writeHealthCheckRequest(to: FieldWriter, message: runtime.Init<HealthCheckRequest>): void {
  if (message.service !== undefined && message.service !== '') to.string(1, message.service);
}

export interface HealthCheckResponse {
  readonly status: ServingStatus | number;
}

export const HealthCheckResponse: runtime.MessageType<HealthCheckResponse> = {
  name: 'grpc.health.v1.HealthCheckResponse',
  fields: [{ id: 1, name: 'status', protoName: 'status', kind: 'enum', type: ServingStatus }],
  read: readHealthCheckResponse,
  write: writeHealthCheckResponse,
};

function readHealthCheckResponse(from: FieldReader, outer: number): HealthCheckResponse {
  let $status: ServingStatus | number = 'unknown';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $status = from.label(ServingStatus.labels);
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { status: $status };
}

function writeHealthCheckResponse(to: FieldWriter, message: runtime.Init<HealthCheckResponse>): void {
  if (message.status !== undefined && message.status !== 'unknown') to.label(1, message.status, ServingStatus.labels);
}

export interface HealthListRequest {}

export const HealthListRequest: runtime.MessageType<HealthListRequest> = {
  name: 'grpc.health.v1.HealthListRequest',
  fields: [],
  read: readHealthListRequest,
  write: writeHealthListRequest,
};

function readHealthListRequest(from: FieldReader, outer: number): HealthListRequest {
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {};
}

function writeHealthListRequest(_to: FieldWriter, _message: runtime.Init<HealthListRequest>): void {}

export interface HealthListResponse {
  readonly statuses: readonly runtime.Pair<HealthCheckResponse>[];
}

export const HealthListResponse: runtime.MessageType<HealthListResponse> = {
  name: 'grpc.health.v1.HealthListResponse',
  fields: [
    { id: 1, name: 'statuses', protoName: 'statuses', kind: 'message', type: () => HealthCheckResponse, many: 'map' },
  ],
  read: readHealthListResponse,
  write: writeHealthListResponse,
};

function readHealthListResponse(from: FieldReader, outer: number): HealthListResponse {
  let $statuses: runtime.Pair<HealthCheckResponse>[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($statuses ??= []).push(from.pair((from) => readHealthCheckResponse(from, from.enter())));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { statuses: runtime.mapOf($statuses) };
}

function writeHealthListResponse(to: FieldWriter, message: runtime.Init<HealthListResponse>): void {
  for (const [key, value] of message.statuses ?? runtime.EMPTY) {
    const begun = to.begin(1);
    to.string(1, key);
    {
      const begun = to.begin(2);
      writeHealthCheckResponse(to, value);
      to.end(begun);
    }
    to.end(begun);
  }
}

export interface ServerReflectionRequest {
  readonly host: string;
  readonly fileByFilename: string | undefined;
  readonly fileContainingSymbol: string | undefined;
  readonly fileContainingExtension: ExtensionRequest | undefined;
  readonly allExtensionNumbersOfType: string | undefined;
  readonly listServices: string | undefined;
}

export const ServerReflectionRequest: runtime.MessageType<ServerReflectionRequest> = {
  name: 'grpc.reflection.v1.ServerReflectionRequest',
  fields: [
    { id: 1, name: 'host', protoName: 'host', kind: 'string' },
    { id: 3, name: 'fileByFilename', protoName: 'file_by_filename', kind: 'string', oneof: 'messageRequest' },
    {
      id: 4,
      name: 'fileContainingSymbol',
      protoName: 'file_containing_symbol',
      kind: 'string',
      oneof: 'messageRequest',
    },
    {
      id: 5,
      name: 'fileContainingExtension',
      protoName: 'file_containing_extension',
      kind: 'message',
      type: () => ExtensionRequest,
      oneof: 'messageRequest',
    },
    {
      id: 6,
      name: 'allExtensionNumbersOfType',
      protoName: 'all_extension_numbers_of_type',
      kind: 'string',
      oneof: 'messageRequest',
    },
    { id: 7, name: 'listServices', protoName: 'list_services', kind: 'string', oneof: 'messageRequest' },
  ],
  read: readServerReflectionRequest,
  write: writeServerReflectionRequest,
};

function readServerReflectionRequest(from: FieldReader, outer: number): ServerReflectionRequest {
  let $host: string = '';
  let $fileByFilename: string | undefined;
  let $fileContainingSymbol: string | undefined;
  let $fileContainingExtension: ExtensionRequest | undefined;
  let $allExtensionNumbersOfType: string | undefined;
  let $listServices: string | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $host = from.string();
        break;
      case 3:
        $fileByFilename = from.string();
        break;
      case 4:
        $fileContainingSymbol = from.string();
        break;
      case 5:
        $fileContainingExtension = readExtensionRequest(from, from.enter());
        break;
      case 6:
        $allExtensionNumbersOfType = from.string();
        break;
      case 7:
        $listServices = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    host: $host,
    fileByFilename: $fileByFilename,
    fileContainingSymbol: $fileContainingSymbol,
    fileContainingExtension: $fileContainingExtension,
    allExtensionNumbersOfType: $allExtensionNumbersOfType,
    listServices: $listServices,
  };
}

function writeServerReflectionRequest(to: FieldWriter, message: runtime.Init<ServerReflectionRequest>): void {
  if (message.host !== undefined && message.host !== '') to.string(1, message.host);
  if (message.fileByFilename !== undefined) to.string(3, message.fileByFilename);
  if (message.fileContainingSymbol !== undefined) to.string(4, message.fileContainingSymbol);
  if (message.fileContainingExtension !== undefined) {
    const begun = to.begin(5);
    writeExtensionRequest(to, message.fileContainingExtension);
    to.end(begun);
  }
  if (message.allExtensionNumbersOfType !== undefined) to.string(6, message.allExtensionNumbersOfType);
  if (message.listServices !== undefined) to.string(7, message.listServices);
}

export interface ExtensionRequest {
  readonly containingType: string;
  readonly extensionNumber: number;
}

export const ExtensionRequest: runtime.MessageType<ExtensionRequest> = {
  name: 'grpc.reflection.v1.ExtensionRequest',
  fields: [
    { id: 1, name: 'containingType', protoName: 'containing_type', kind: 'string' },
    { id: 2, name: 'extensionNumber', protoName: 'extension_number', kind: 'int32' },
  ],
  read: readExtensionRequest,
  write: writeExtensionRequest,
};

function readExtensionRequest(from: FieldReader, outer: number): ExtensionRequest {
  let $containingType: string = '';
  let $extensionNumber: number = 0;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $containingType = from.string();
        break;
      case 2:
        $extensionNumber = from.int32();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { containingType: $containingType, extensionNumber: $extensionNumber };
}

function writeExtensionRequest(to: FieldWriter, message: runtime.Init<ExtensionRequest>): void {
  if (message.containingType !== undefined && message.containingType !== '') to.string(1, message.containingType);
  if (message.extensionNumber !== undefined && message.extensionNumber !== 0)
    to.int32(2, message.extensionNumber, 'extensionNumber');
}

export interface ServerReflectionResponse {
  readonly validHost: string;
  readonly originalRequest: ServerReflectionRequest | undefined;
  readonly fileDescriptorResponse: FileDescriptorResponse | undefined;
  readonly listServicesResponse: ListServiceResponse | undefined;
  readonly errorResponse: ErrorResponse | undefined;
}

export const ServerReflectionResponse: runtime.MessageType<ServerReflectionResponse> = {
  name: 'grpc.reflection.v1.ServerReflectionResponse',
  fields: [
    { id: 1, name: 'validHost', protoName: 'valid_host', kind: 'string' },
    {
      id: 2,
      name: 'originalRequest',
      protoName: 'original_request',
      kind: 'message',
      type: () => ServerReflectionRequest,
    },
    {
      id: 4,
      name: 'fileDescriptorResponse',
      protoName: 'file_descriptor_response',
      kind: 'message',
      type: () => FileDescriptorResponse,
      oneof: 'messageResponse',
    },
    {
      id: 6,
      name: 'listServicesResponse',
      protoName: 'list_services_response',
      kind: 'message',
      type: () => ListServiceResponse,
      oneof: 'messageResponse',
    },
    {
      id: 7,
      name: 'errorResponse',
      protoName: 'error_response',
      kind: 'message',
      type: () => ErrorResponse,
      oneof: 'messageResponse',
    },
  ],
  read: readServerReflectionResponse,
  write: writeServerReflectionResponse,
};

function readServerReflectionResponse(from: FieldReader, outer: number): ServerReflectionResponse {
  let $validHost: string = '';
  let $originalRequest: ServerReflectionRequest | undefined;
  let $fileDescriptorResponse: FileDescriptorResponse | undefined;
  let $listServicesResponse: ListServiceResponse | undefined;
  let $errorResponse: ErrorResponse | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $validHost = from.string();
        break;
      case 2:
        $originalRequest = readServerReflectionRequest(from, from.enter());
        break;
      case 4:
        $fileDescriptorResponse = readFileDescriptorResponse(from, from.enter());
        break;
      case 6:
        $listServicesResponse = readListServiceResponse(from, from.enter());
        break;
      case 7:
        $errorResponse = readErrorResponse(from, from.enter());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return {
    validHost: $validHost,
    originalRequest: $originalRequest,
    fileDescriptorResponse: $fileDescriptorResponse,
    listServicesResponse: $listServicesResponse,
    errorResponse: $errorResponse,
  };
}

function writeServerReflectionResponse(to: FieldWriter, message: runtime.Init<ServerReflectionResponse>): void {
  if (message.validHost !== undefined && message.validHost !== '') to.string(1, message.validHost);
  if (message.originalRequest !== undefined) {
    const begun = to.begin(2);
    writeServerReflectionRequest(to, message.originalRequest);
    to.end(begun);
  }
  if (message.fileDescriptorResponse !== undefined) {
    const begun = to.begin(4);
    writeFileDescriptorResponse(to, message.fileDescriptorResponse);
    to.end(begun);
  }
  if (message.listServicesResponse !== undefined) {
    const begun = to.begin(6);
    writeListServiceResponse(to, message.listServicesResponse);
    to.end(begun);
  }
  if (message.errorResponse !== undefined) {
    const begun = to.begin(7);
    writeErrorResponse(to, message.errorResponse);
    to.end(begun);
  }
}

export interface FileDescriptorResponse {
  readonly fileDescriptorProto: readonly Uint8Array[];
}

export const FileDescriptorResponse: runtime.MessageType<FileDescriptorResponse> = {
  name: 'grpc.reflection.v1.FileDescriptorResponse',
  fields: [{ id: 1, name: 'fileDescriptorProto', protoName: 'file_descriptor_proto', kind: 'bytes', many: 'list' }],
  read: readFileDescriptorResponse,
  write: writeFileDescriptorResponse,
};

function readFileDescriptorResponse(from: FieldReader, outer: number): FileDescriptorResponse {
  let $fileDescriptorProto: Uint8Array[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($fileDescriptorProto ??= []).push(from.bytes());
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { fileDescriptorProto: $fileDescriptorProto ?? runtime.EMPTY };
}

function writeFileDescriptorResponse(to: FieldWriter, message: runtime.Init<FileDescriptorResponse>): void {
  for (const value of message.fileDescriptorProto ?? runtime.EMPTY) to.bytes(1, value);
}

export interface ListServiceResponse {
  readonly service: readonly ServiceResponse[];
}

export const ListServiceResponse: runtime.MessageType<ListServiceResponse> = {
  name: 'grpc.reflection.v1.ListServiceResponse',
  fields: [
    { id: 1, name: 'service', protoName: 'service', kind: 'message', type: () => ServiceResponse, many: 'list' },
  ],
  read: readListServiceResponse,
  write: writeListServiceResponse,
};

function readListServiceResponse(from: FieldReader, outer: number): ListServiceResponse {
  let $service: ServiceResponse[] | undefined;
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        ($service ??= []).push(readServiceResponse(from, from.enter()));
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { service: $service ?? runtime.EMPTY };
}

function writeListServiceResponse(to: FieldWriter, message: runtime.Init<ListServiceResponse>): void {
  for (const value of message.service ?? runtime.EMPTY) {
    const begun = to.begin(1);
    writeServiceResponse(to, value);
    to.end(begun);
  }
}

export interface ServiceResponse {
  readonly name: string;
}

export const ServiceResponse: runtime.MessageType<ServiceResponse> = {
  name: 'grpc.reflection.v1.ServiceResponse',
  fields: [{ id: 1, name: 'name', protoName: 'name', kind: 'string' }],
  read: readServiceResponse,
  write: writeServiceResponse,
};

function readServiceResponse(from: FieldReader, outer: number): ServiceResponse {
  let $name: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $name = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { name: $name };
}

function writeServiceResponse(to: FieldWriter, message: runtime.Init<ServiceResponse>): void {
  if (message.name !== undefined && message.name !== '') to.string(1, message.name);
}

export interface ErrorResponse {
  readonly errorCode: number;
  readonly errorMessage: string;
}

export const ErrorResponse: runtime.MessageType<ErrorResponse> = {
  name: 'grpc.reflection.v1.ErrorResponse',
  fields: [
    { id: 1, name: 'errorCode', protoName: 'error_code', kind: 'int32' },
    { id: 2, name: 'errorMessage', protoName: 'error_message', kind: 'string' },
  ],
  read: readErrorResponse,
  write: writeErrorResponse,
};

function readErrorResponse(from: FieldReader, outer: number): ErrorResponse {
  let $errorCode: number = 0;
  let $errorMessage: string = '';
  while (from.pos < from.len) {
    const tag = from.uint32();
    switch (tag >>> 3) {
      case 1:
        $errorCode = from.int32();
        break;
      case 2:
        $errorMessage = from.string();
        break;
      default:
        from.skipType(tag & 7);
    }
  }
  from.leave(outer);
  return { errorCode: $errorCode, errorMessage: $errorMessage };
}

function writeErrorResponse(to: FieldWriter, message: runtime.Init<ErrorResponse>): void {
  if (message.errorCode !== undefined && message.errorCode !== 0) to.int32(1, message.errorCode, 'errorCode');
  if (message.errorMessage !== undefined && message.errorMessage !== '') to.string(2, message.errorMessage);
}

export const Health = {
  check: {
    path: '/grpc.health.v1.Health/Check',
    request: HealthCheckRequest,
    requestStream: false,
    response: HealthCheckResponse,
    responseStream: false,
  },
  list: {
    path: '/grpc.health.v1.Health/List',
    request: HealthListRequest,
    requestStream: false,
    response: HealthListResponse,
    responseStream: false,
  },
  watch: {
    path: '/grpc.health.v1.Health/Watch',
    request: HealthCheckRequest,
    requestStream: false,
    response: HealthCheckResponse,
    responseStream: true,
  },
} as const;
