/** Validates the files that a configuration names, without starting a node. */
import { NodeAccess } from './access/node-access.js';
import type { Log } from '../log/log.js';
import { loadTls, type NodeTls } from './tls/node-tls.js';
import type { Findings } from '../config/sources.js';
import type { NodeConfig } from '../config/types.js';
import { UsageError } from '../config/usage-error.js';

/** Loads the certificates and the access file as a starting node does, and returns their problems and likely mistakes. */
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
  const attempt = <T>(load: (config: NodeConfig, log: Log) => T, subject: string): T | undefined => {
    try {
      return load(config, log);
    } catch (error) {
      if (!(error instanceof UsageError)) throw error;
      findings.problems.push(...error.problems.map((problem) => subject + problem));
      return undefined;
    }
  };
  const tls = attempt(loadTls, '');
  for (const { message } of tls?.warnings() ?? []) warn(message);
  const access = attempt(() => new NodeAccess(config, log), `accessFile (${config.accessFile}): `);
  if (tls !== undefined && trustsSpiffeCa(tls) && access?.file?.listsSpiffeIds === false)
    warn(
      'clientCaFile has the CA of a SPIFFE trust domain, but the access file lists no SPIFFE id; list each workload by its id, because a node ignores the subject of a certificate that has one',
    );
  return findings;
}

function trustsSpiffeCa({ certificates }: NodeTls): boolean {
  const authorities = certificates.find(({ port }) => port === 'client')?.material.authorities ?? [];
  return authorities.some(({ subjectAltName }) => subjectAltName?.includes('URI:spiffe://') === true);
}
