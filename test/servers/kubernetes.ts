/** Kubernetes' schemas and a reader of YAML, from `npm ci --prefix test/servers`. */
import { existsSync, readFileSync } from 'node:fs';
import { createRequire } from 'node:module';
import { resolve } from 'node:path';
import type { parse } from 'yaml';

const require = createRequire(resolve('test/servers/package.json'));

/** Why manifests cannot be checked here; undefined when they can. */
export const NO_SCHEMAS = existsSync('test/servers/node_modules/kubernetes-models')
  ? undefined
  : 'no schemas of Kubernetes: npm ci --prefix test/servers';

/** What each manifest begins with. */
export interface Manifest {
  readonly apiVersion: string;
  readonly kind: string;
}

/** The one document of a file in `cluster/kubernetes`, after `edit` has changed its text. */
export function readManifest(name: string, edit = (text: string) => text): Manifest {
  const yaml = require('yaml') as { parse: typeof parse };
  return yaml.parse(edit(readFileSync(`cluster/kubernetes/${name}`, 'utf8')), { version: '1.1' }) as Manifest;
}

/** Throws where `manifest` does not fit the schema of its kind, or has a field that the schema does not know. */
export function checkSchema(manifest: Manifest): void {
  const { apiVersion, kind } = manifest;
  type Models = Record<string, { prototype: { validate(this: unknown): void } }>;
  const models = require(`kubernetes-models/${apiVersion}/${kind}`) as Models;
  // The schemas let unknown fields pass, the API server does not. They are those that validation never reads.
  const unread = new Set<string>();
  models[kind]?.prototype.validate.call(watched(manifest, kind, unread));
  if (unread.size > 0) throw new Error(`unknown fields: ${[...unread].join(', ')}`);
}

/** A copy of `value`; the path of each of its fields is in `unread` until somebody reads it. */
function watched(value: unknown, path: string, unread: Set<string>): unknown {
  if (typeof value !== 'object' || value === null) return value;
  const copy = Array.isArray(value) ? [] : {};
  for (const [key, field] of Object.entries(value)) {
    unread.add(`${path}.${key}`);
    Reflect.set(copy, key, watched(field, `${path}.${key}`, unread));
  }
  return new Proxy(copy, {
    get(target, key): unknown {
      unread.delete(`${path}.${String(key)}`);
      return Reflect.get(target, key);
    },
  });
}
