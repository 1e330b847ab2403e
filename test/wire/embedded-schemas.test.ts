/** The server's schemas are source files, so that a bundle of `fencepost/testing` needs no other files. */
import { execFileSync } from 'node:child_process';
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

  it('matches the descriptor sets', async () => {
    const lines = (set: Buffer): string => set.toString('base64').replace(/.{120}/g, '$&\n');
    const buf = join(PROTO_DIRECTORY, '../node_modules/.bin/buf');
    const standard = execFileSync(buf, ['build', '--exclude-source-info', '--as-file-descriptor-set', '-o', '-'], {
      cwd: join(PROTO_DIRECTORY, 'standard'),
    });
    await expect(`// Generated from proto/fencepost-v1.binpb and proto/standard ${by}

/** The descriptor set of the public API, in base64. */
export const DESCRIPTOR_SET_BASE64 = \`
${lines(readFileSync(join(PROTO_DIRECTORY, 'fencepost-v1.binpb')))}\`;

/** The descriptor set of the health service and the error details, in base64. */
export const STANDARD_SET_BASE64 = \`
${lines(standard)}\`;
`).toMatchFileSnapshot('../../src/server/descriptor-set.ts');
  });
});
