/** Reads and creates the configuration files of `fencepost dev`. */
import { existsSync, mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { readdir } from 'node:fs/promises';
import { join } from 'node:path';
import { errorMessage } from '../../base/error-message.js';
import { loadConfig } from '../../server/config/load.js';
import { UsageError } from '../../server/config/usage-error.js';
import { configText, placeNodes } from '../../testing/processes/config.js';
import { freeAddress } from '../../testing/processes/ports.js';
import { isFree, type LocalNode } from './local-cluster.js';

/** Loads the node configurations in `directory`. Reports the problems of all files in one error. */
export async function loadNodes(directory: string): Promise<LocalNode[]> {
  const problems: string[] = [];
  let names: string[] = [];
  try {
    names = (await readdir(directory)).filter((name) => name.endsWith('.json')).sort();
    if (names.length === 0) problems.push(`${directory} has no .json file`);
  } catch (error) {
    problems.push(`${directory} cannot be read: ${errorMessage(error)}`);
  }
  const nodes = names.flatMap((name): LocalNode[] => {
    const file = join(directory, name);
    try {
      return [{ file, config: loadConfig({ file, environment: {}, flags: {} }) }];
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      problems.push(...error.problems);
      return [];
    }
  });
  if (problems.length > 0) throw new UsageError("The nodes' configuration cannot be used", problems);
  return nodes;
}

/** Loads the cluster under `directory`. If there is none, writes its configuration first, using free ports. */
export async function loadOrCreateNodes(directory: string, count: number): Promise<LocalNode[]> {
  const configs = join(directory, 'config');
  if (existsSync(configs)) {
    removeFormSetting(configs);
    const nodes = await loadNodes(configs);
    if (nodes.length !== count)
      throw new UsageError('The data directory does not match --nodes', [
        `${directory} holds a ${nodes.length}-node cluster: give --nodes ${nodes.length}, or another --data-dir`,
      ]);
    return nodes;
  }
  const places = await placeNodes(directory, count, async (defaultPort) => {
    const usual = `127.0.0.1:${defaultPort}`;
    return (await isFree(usual)) ? usual : await freeAddress();
  });
  mkdirSync(configs, { recursive: true });
  // A single node has no peer that could give it its data back.
  const settings = { cluster: 'dev', autoRepair: count > 1 ? undefined : false };
  for (const place of places) writeFileSync(join(configs, `${place.name}.json`), configText(place, places, settings));
  return await loadNodes(configs);
}

/** Up to 0.8.0, this command wrote the setting `form`. Nobody should have to edit its files to keep their data. */
function removeFormSetting(configs: string): void {
  for (const name of readdirSync(configs).filter((each) => each.endsWith('.json'))) {
    const file = join(configs, name);
    const text = readFileSync(file, 'utf8');
    const converted = text.replace(/,\s*"form": true/, '');
    if (converted !== text) writeFileSync(file, converted);
  }
}
