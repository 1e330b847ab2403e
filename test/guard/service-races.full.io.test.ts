/** The kit's race of two holders at full length, over HTTP and gRPC. The framework adapters are thin, so one is enough. */
import { expect, it } from 'vitest';
import { conformanceCases } from '../../src/guard/conformance/index.js';
import { GRPC_TRANSPORT } from './grpc/transport.js';
import { HTTP } from './http/frameworks.js';
import { httpTransport } from './http/transport.js';
import { serviceSubjects } from './service-subjects.js';

const LIMIT_MS = 300_000;
const SUBJECTS = [
  ...serviceSubjects('HTTP', httpTransport(HTTP[0] ?? expect.fail('no framework'))),
  ...serviceSubjects('gRPC', GRPC_TRANSPORT),
];

it.for(SUBJECTS)('two holders race for 1 000 rounds: $name', { timeout: LIMIT_MS + 1_000 }, async (subject) => {
  const race = conformanceCases(subject, { limitMs: LIMIT_MS }).find(({ name }) => name === 'two holders racing');
  if (race === undefined || race.skipped !== undefined) expect.fail('the kit runs no race for this subject');
  await race.run();
});
