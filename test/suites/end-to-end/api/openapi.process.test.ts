/** Checks the description that a node serves against the OpenAPI specification, and against that node. */
import { join } from 'node:path';
import { expect, it } from 'vitest';
import { connect } from '../../../../src/client/index.js';
import { temporaryFolder } from '../../../support/cleanup.js';
import { FULL_TAG } from '../../../support/gate.js';
import { ProcessCluster } from '../../../support/processes/cluster.js';
import { output, pythonMissing, pythonWith } from '../../clients/python/environment.js';

const FLAGS = [
  '--generation-deterministic --max-examples 40 --phases coverage,fuzzing --no-color',
  // The schemas have only types, so a node rejects more than they do. Protobuf's JSON also accepts more, such as null.
  '--checks all --exclude-checks positive_data_acceptance,negative_data_rejection',
  // The node would connect to the random addresses of new members.
  '--exclude-operation-id ChangeMembers',
  // A watch or a waiting Acquire would not end.
  '--header Connect-Timeout-Ms:300',
].flatMap((line) => line.split(' '));

it('a node responds as its description says', { tags: [FULL_TAG] }, async ({ skip }) => {
  if (pythonMissing !== undefined) skip(pythonMissing);
  const python = await pythonWith(join(import.meta.dirname, 'requirements.txt'));
  await using cluster = await ProcessCluster.started({ nodes: 1 });
  await using client = connect({ endpoints: cluster.endpoints });
  // Lists then have something to show.
  await client.acquire('catalog', { shared: true, metadata: { a: 'b' } });
  await client.acquire('gpu', { slots: 2 });
  const url = `http://${cluster.node().apiAddress}/openapi.json`;
  const run = (...words: string[]) => output([python, ...words, url], temporaryFolder());
  await run('-c', 'import sys, openapi_spec_validator as v; v.validate_url(sys.argv[1])');
  const report = await run('-m', 'schemathesis.cli', 'run', ...FLAGS);
  const operations = (await (await fetch(url)).text()).match(/"operationId"/g) ?? [];
  // The flags exclude one operation.
  expect(report).toMatch(new RegExp(`Tested: ${operations.length - 1}\\b`));
});
