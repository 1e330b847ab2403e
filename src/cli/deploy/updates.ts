/** Brings the files of an earlier run up to date, and keeps the operator's edits. */
import { createHash } from 'node:crypto';
import { type Document, isMap, parseDocument } from 'yaml';
import type { Changes } from '../cert/changes.js';
import type { Node } from './deployment.js';
import { nodeConfig, type Settings } from './templates.js';

/** The installers and units up to 0.4.0, which recorded no hashes. */
const UNRECORDED = ['cdd3381db63d9cc5', '7ca57a02a8a27bec', '032973c26bfed696', '6a7f692c203c24fc'];

/** Writes a file unless it was edited. `written` has the hashes of the earlier runs, and gets this one. */
export function updateFile(changes: Changes, written: Record<string, string>, file: string, text: string): void {
  const stored = changes.read(file);
  const original = written[file] === undefined ? UNRECORDED : [written[file]];
  if (stored === undefined || [hashOf(text), ...original].includes(hashOf(asWritten(stored)))) {
    if (stored !== text) changes.write(file, text);
    written[file] = hashOf(text);
  } else if (!original.includes(hashOf(text)))
    changes.warnings.push(
      `${changes.path(file)} is outdated, but has an edit, which was kept: move the file away, run deploy sync, and repeat the edit`,
    );
}

/** Undoes what editors and git do to a file on Windows. That is no edit, and a shell cannot read the result. */
function asWritten(text: string): string {
  return text.replace(/^\uFEFF/, '').replace(/\r+\n|\r/g, '\n');
}

/** A node accepts bare CRs as line ends. The YAML parser does not, and would take a whole file for its first comment. */
export function parseYaml(text: string): Document {
  return parseDocument(asWritten(text));
}

function hashOf(text: string): string {
  return createHash('sha256').update(text).digest('hex').slice(0, 16);
}

/** Creates a file, or replaces the lines that differ between two versions of its template. An edited line stays. */
export function updateLines(changes: Changes, file: string, before: string | undefined, after: string): void {
  changes.create(file, after);
  const stored = changes.read(file) ?? '';
  const lines = asWritten(stored).split('\n');
  for (const [at, line] of after.split('\n').entries()) {
    const old = before?.split('\n')[at];
    if (old === undefined || old === line || lines.includes(line)) continue;
    if (lines.includes(old)) lines[lines.indexOf(old)] = line;
    else changes.warnings.push(`${changes.path(file)} has an edit, which was kept; the new line would be: ${line}`);
  }
  const text = lines.join('\n');
  if (text !== stored) changes.write(file, text);
}

/** Creates `node.yaml`, or changes the settings that differ between two runs. An edit stays, unless it is `overruled`. */
export function updateSettings(
  changes: Changes,
  { name }: Node,
  { before, after, overruled }: { before: Settings; after: Settings; overruled: readonly string[] },
): void {
  const file = `${name}/node.yaml`;
  changes.create(file, nodeConfig(after));
  const document = parseYaml(changes.read(file) ?? '');
  // A node of 0.8.0 cannot bootstrap without `form`, so every task may remove both, also before an upgrade.
  for (const key of ['form', 'requireHold']) {
    if (document.errors.length > 0 || !document.has(key)) continue;
    document.delete(key);
    changes.write(file, document.toString({ lineWidth: 0 }));
  }
  for (const [key, value] of Object.entries(after)) {
    const stored = document.get(key);
    if (stored === value || (value === before[key] && !overruled.includes(key))) continue;
    if (document.errors.length > 0 || !isMap(document.contents))
      throw new Error(`${changes.path(file)} is invalid: correct what "fencepost config check" reports for it`);
    if (stored !== before[key]) {
      const outcome = overruled.includes(key) ? 'replaced' : 'kept';
      const next = value === undefined ? 'the setting is not needed' : `the new value is ${value}`;
      changes.warnings.push(`${changes.path(file)} has an edit of ${key}, which was ${outcome}; ${next}`);
      if (outcome === 'kept') continue;
    }
    if (value === undefined) document.delete(key);
    else document.set(key, document.createNode(value));
    changes.write(file, document.toString({ lineWidth: 0 }));
  }
}

/** Returns a setting as the node's folder has it, with any edit. */
export function storedSetting(changes: Changes, { name }: Node, key: string): unknown {
  return parseYaml(changes.read(`${name}/node.yaml`) ?? '').get(key);
}
