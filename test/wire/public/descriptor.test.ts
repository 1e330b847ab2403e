import { join } from 'node:path';
import protobuf from 'protobufjs';
import { expect, it } from 'vitest';
import { PROTO_DIRECTORY } from '../../support/proto-path.js';

it('descriptor.ts matches the proto files; `npx vitest run -u descriptor` rewrites it', async () => {
  const files = ['lease.proto', 'cluster.proto', 'backup.proto'].map((name) =>
    join(PROTO_DIRECTORY, 'fencepost/v1', name),
  );
  const { nested = {} } = (protobuf.loadSync(files).lookup('fencepost.v1') as protobuf.Namespace).toJSON();
  const lines = Object.entries(nested).map(([name, type]) => `  ${name}: ${JSON.stringify(type)},`);
  await expect(`// Generated from proto/fencepost/v1 by test/wire/public/descriptor.test.ts. Do not edit.
import type protobuf from 'protobufjs';

// prettier-ignore
const TYPES = {
${lines.join('\n')}
};

/** The public API for \`protobufjs\`. It loads faster than the \`.proto\` files, and a bundled client needs no files. */
export const DESCRIPTOR = { nested: { fencepost: { nested: { v1: { nested: TYPES } } } } } as protobuf.INamespace;
`).toMatchFileSnapshot('../../../src/wire/public/descriptor.ts');
});
