import type { Surface } from '../facts.js';
import { observeCommands } from './commands.js';
import { observeExports } from './exports.js';
import { observeFailures } from './failures.js';
import { observeFence } from './fence.js';
import { observeLifecycle } from './lifecycle.js';
import { observeNode } from './node.js';
import { observeSettings } from './settings.js';
import { observeMariadb, observePostgres } from './sql.js';

/** Every surface, by the name of its baseline file. */
export const SURFACES = {
  exports: observeExports,
  commands: observeCommands,
  failures: observeFailures,
  lifecycle: observeLifecycle,
  node: observeNode,
  settings: observeSettings,
  fence: observeFence,
  postgres: observePostgres,
  mariadb: observeMariadb,
} as const satisfies Record<string, Surface>;
