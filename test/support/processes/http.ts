/** Reads a node's HTTP endpoints, as a health probe or a metrics scraper does. */
import type { ProcessNode } from '../../../src/testing/processes/nodes.js';
import { until } from '../until.js';

/** Returns the status and body of a page, such as `503 quorum: …`, or the error's text if the request fails. */
export async function probe({ httpAddress }: Pick<ProcessNode, 'httpAddress'>, path: string): Promise<string> {
  try {
    const response = await fetch(`http://${httpAddress}${path}`, { headers: { connection: 'close' } });
    return `${response.status} ${await response.text()}`.trim();
  } catch (error) {
    return String(error);
  }
}

/** Waits until the status and body of `/readyz` start with `expected`. */
export async function untilReadyz(node: ProcessNode, expected = '200 ok'): Promise<void> {
  let last = '';
  await until(
    `/readyz of ${node.name} to return ${expected}`,
    async () => (last = await probe(node, '/readyz')).startsWith(expected),
    { more: () => `${last}\n${node.log}` },
  );
}
