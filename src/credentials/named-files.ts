/** Validates the files that a configuration names, without starting a node. */
import { loadAccess } from './access/node-access.js';
import type { Log } from '../log/log.js';
import { loadTls } from './tls/node-tls.js';
import type { Findings } from '../config/sources.js';
import type { NodeConfig } from '../config/types.js';
import { UsageError } from '../config/usage-error.js';

/** Loads the certificates and the access file as a starting node does, and returns what that node would report. */
export function checkNamedFiles(config: NodeConfig): Findings {
  const findings: Findings = { problems: [], warnings: [] };
  const ignore = (): void => undefined;
  const warn = (message: string): void => {
    findings.warnings.push(message);
  };
  const log: Log = {
    debugging: false,
    debug: ignore,
    info: ignore,
    audit: ignore,
    warn,
    error: warn,
    flush: () => Promise.resolve(),
    flushNow: ignore,
  };
  const checkTls = (): void => {
    for (const { message } of loadTls(config, log).warnings()) warn(message);
  };
  const loaders = [
    { load: checkTls, subject: '' },
    { load: loadAccess, subject: `accessFile (${config.accessFile}): ` },
  ];
  for (const { load, subject } of loaders) {
    try {
      load(config, log);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      findings.problems.push(...error.problems.map((problem) => subject + problem));
    }
  }
  return findings;
}
