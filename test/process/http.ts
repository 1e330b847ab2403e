/** What a probe or a scraper sees of a node. */
import { type ProcessNode, until } from './cluster.js';

/** Status and body of a page, as `503 quorum: …`; the error when nobody answers. */
export async function probe({ httpAddress }: Pick<ProcessNode, 'httpAddress'>, path: string): Promise<string> {
  try {
    const response = await fetch(`http://${httpAddress}${path}`, { headers: { connection: 'close' } });
    return `${response.status} ${await response.text()}`.trim();
  } catch (error) {
    return String(error);
  }
}

/** Waits until `/readyz` says something that begins with `expected`. */
export async function untilReadyz(node: ProcessNode, expected = '200 ok'): Promise<void> {
  let last = '';
  await until(
    `/readyz of ${node.name} to say ${expected}`,
    async () => (last = await probe(node, '/readyz')).startsWith(expected),
    undefined,
    () => `${last}\n${node.log}`,
  );
}
