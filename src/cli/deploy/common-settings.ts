/** The settings that all nodes need alike, because the cluster would otherwise behave differently after each election. */
import { isMap } from 'yaml';
import { FIELDS, SPELLINGS } from '../../server/config/fields.js';
import { parseSetting } from '../../server/config/values.js';
import type { Changes } from '../cert/changes.js';
import type { Node } from './deployment.js';
import type { Settings } from './templates.js';
import { parseYaml, storedSetting } from './updates.js';

const COMMON = ['defaultTtlMs', 'autoRepair', 'auditGrants', 'auditReleases'] as const;

type Common = (typeof COMMON)[number];

/** Returns the common settings as a node's folder has them, under the names that it uses. A new node inherits them. */
export function commonSettingsOf(changes: Changes, node: Node): Settings {
  const stored = COMMON.map((setting) => keyIn(changes, node, setting)).map((key) => [
    key,
    storedSetting(changes, node, key),
  ]);
  return Object.fromEntries(stored) as Settings;
}

/** Returns a problem for each common setting on which the folders disagree. */
export function disagreements(changes: Changes, nodes: readonly Node[]): string[] {
  return COMMON.flatMap((setting) => {
    const { kind, fallback } = FIELDS[setting];
    const values = nodes.map((node) => {
      const stored = storedSetting(changes, node, keyIn(changes, node, setting));
      return JSON.stringify(parseSetting(kind, stored ?? fallback));
    });
    if (new Set(values).size === 1) return [];
    const each = nodes.map(({ name }, at) => `${name} has ${values[at] ?? ''}`).join(', ');
    return `the nodes differ in ${setting} (${each}): give it the same value in node.yaml in every node's folder`;
  });
}

function keyIn(changes: Changes, { name }: Node, setting: Common): string {
  const { contents } = parseYaml(changes.read(`${name}/node.yaml`) ?? '');
  const keys = isMap(contents) ? contents.items.map(({ key }) => String(key)) : [];
  return keys.find((key) => SPELLINGS.get(key) === setting) ?? setting;
}
