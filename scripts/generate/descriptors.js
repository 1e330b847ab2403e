/**
 * Generates the descriptors that gRPC reflection serves. They come from `buf build`, because protobufjs writes relative
 * type names, which strict clients reject (grpc-node #3018).
 */
import { execFileSync } from 'node:child_process';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import descriptor from 'protobufjs/ext/descriptor.js';
import { root } from '../build/prepare.js';

/** The lists in which a descriptor declares names. */
const DECLARATIONS = /** @type {const} */ ([
  'messageType',
  'nestedType',
  'enumType',
  'field',
  'oneofDecl',
  'service',
  'method',
]);

/** @typedef {{ name: string } & { [List in (typeof DECLARATIONS)[number] | 'value']?: Descriptor[] }} Descriptor */
/** @typedef {Descriptor & { package: string, dependency: string[], service: Descriptor[] }} FileDescriptor */

/** A FileDescriptorSet whose files stay encoded. Decoding and encoding them again could drop unknown fields. */
const RAW_SET = new protobuf.Type('RawSet').add(new protobuf.Field('file', 1, 'bytes', 'repeated'));

/** @returns {Buffer} the descriptor set of the public API */
export function publicDescriptors() {
  return build('.', '--path', 'proto/fencepost/v1');
}

/**
 * Returns a module that lists the files of the public API, the health service and the error details.
 * @param {Buffer} api the result of {@link publicDescriptors}
 * @returns {string}
 */
export function reflectionIndex(api) {
  const standard = build('proto/standard', '--as-file-descriptor-set', '--exclude-path', 'grpc/reflection');
  const files = [api, standard].flatMap(filesOf).map(({ bytes, file }) => {
    return {
      name: file.name,
      imports: file.dependency,
      services: file.service.map(({ name }) => `${file.package}.${name}`),
      symbols: symbolsIn(file.package, file),
      base64: bytes.toString('base64'),
    };
  });
  return `export interface ServedFile { name: string; imports: string[]; services: string[]; symbols: string[]; base64: string }

    export const FILES: readonly ServedFile[] = ${JSON.stringify(files)};`;
}

/** @type {(set: Buffer) => { bytes: Buffer, file: FileDescriptor }[]} */
function filesOf(set) {
  /** @type {Buffer[]} */
  const encoded = RAW_SET.toObject(RAW_SET.decode(set))['file'];
  return encoded.map((bytes) => ({
    bytes,
    file: /** @type {FileDescriptor} */ (/** @type {unknown} */ (descriptor.FileDescriptorProto.decode(bytes))),
  }));
}

/** @type {(folder: string, ...flags: string[]) => Buffer} */
function build(folder, ...flags) {
  const buf = join(root, 'node_modules/.bin/buf');
  return execFileSync(buf, ['build', '--exclude-source-info', ...flags, '-o', '-'], { cwd: join(root, folder) });
}

/**
 * Returns the full names that `parent` declares. An enum's values are in the same scope as the enum.
 * @type {(scope: string, parent: Descriptor) => string[]}
 */
function symbolsIn(scope, parent) {
  return DECLARATIONS.flatMap((list) => parent[list] ?? []).flatMap((child) => [
    ...[child, ...(child.value ?? [])].map(({ name }) => `${scope}.${name}`),
    ...symbolsIn(`${scope}.${child.name}`, child),
  ]);
}
