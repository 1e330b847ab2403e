import type { Version } from '../../releases.js';
import type { Surface } from '../facts.js';
import { observeGo, observeJava, observePython } from './clients.js';
import { observeCommands } from './commands.js';
import { observeConfig } from './config.js';
import { observeExports } from './exports.js';
import { observeFailures } from './failures.js';
import { observeFence } from './fence.js';
import { observeFlags } from './flags.js';
import { observeJson } from './json.js';
import { observeLifecycle } from './lifecycle.js';
import { observeNode } from './node.js';
import { observeOperations } from './operations.js';
import { observeOutbox } from './outbox.js';
import { observeSettings } from './settings.js';
import { observeMariadb, observePostgres } from './sql.js';
import { observeTasks } from './tasks.js';

/** Every surface, by the name of its baseline file. `since` is the first release whose baseline has that file. */
export const SURFACES = {
  exports: { since: '0.1.0', observe: observeExports },
  commands: { since: '0.1.0', observe: observeCommands },
  failures: { since: '0.1.0', observe: observeFailures },
  lifecycle: { since: '0.1.0', observe: observeLifecycle },
  node: { since: '0.1.0', observe: observeNode },
  settings: { since: '0.1.0', observe: observeSettings },
  fence: { since: '0.1.0', observe: observeFence },
  postgres: { since: '0.1.0', observe: observePostgres },
  mariadb: { since: '0.1.0', observe: observeMariadb },
  flags: { since: '0.2.0', observe: observeFlags },
  config: { since: '0.2.0', observe: observeConfig },
  operations: { since: '0.2.0', observe: observeOperations },
  json: { since: '0.2.0', observe: observeJson },
  python: { since: '0.2.0', observe: observePython },
  go: { since: '0.2.0', observe: observeGo },
  java: { since: '0.3.0', observe: observeJava },
  outbox: { since: '0.5.0', observe: observeOutbox },
  tasks: { since: '0.5.0', observe: observeTasks },
} as const satisfies Record<string, { since: Version; observe: Surface }>;
