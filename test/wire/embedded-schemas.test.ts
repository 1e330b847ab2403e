/** The server's schemas are source files, so that a bundle of `fencepost/testing` needs no other files. */
import { readFileSync } from 'node:fs';
import { join } from 'node:path';
import protobuf from 'protobufjs';
import { describe, expect, it } from 'vitest';
import { PROTO_DIRECTORY } from '../support/proto-path.js';

const by = 'by test/wire/embedded-schemas.test.ts. Do not edit.';

describe('a generated file, which `npx vitest run -u embedded-schemas` rewrites', () => {
  it('matches the internal proto files', async () => {
    const root = new protobuf.Root();
    root.resolvePath = (_origin, target) => join(PROTO_DIRECTORY, target);
    root.loadSync(['record', 'peer', 'monitor'].map((name) => `fencepost/internal/v1/${name}.proto`));
    const { nested = {} } = (root.lookup('fencepost.internal.v1') as protobuf.Namespace).toJSON();
    const lines = Object.entries(nested).map(([name, type]) => `  ${name}: ${JSON.stringify(type)},`);
    await expect(`// Generated from proto/fencepost/internal/v1 ${by}
import type protobuf from 'protobufjs';

/** The types of the package \`fencepost.internal.v1\` for \`protobufjs\`. */
// prettier-ignore
export const INTERNAL_TYPES = {
${lines.join('\n')}
} as Record<string, protobuf.AnyNestedObject>;
`).toMatchFileSnapshot('../../src/wire/codec/internal-types.ts');
  });

  it('matches the descriptor set', async () => {
    const lines = readFileSync(join(PROTO_DIRECTORY, 'fencepost-v1.binpb'), 'base64').replace(/.{120}/g, '$&\n');
    await expect(`// Generated from proto/fencepost-v1.binpb ${by}

/** The descriptor set of the public API, in base64. */
export const DESCRIPTOR_SET_BASE64 = \`
${lines}\`;
`).toMatchFileSnapshot('../../src/server/descriptor-set.ts');
  });
});
