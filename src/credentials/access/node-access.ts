/** Sets up the access control of a node. */
import type { Registry } from '@prometheus-io/client';
import { AccessControl } from '../../server/access/access-control.js';
import { keepPolling } from '../../config/polled-files.js';
import type { NodeConfig } from '../../config/types.js';
import type { Log } from '../../log/log.js';
import { scraped } from '../../log/scraped.js';
import { AccessFile } from './access-file.js';

/** A timer for the moment of an expiry would miss a step of the wall clock, and a poll can hang on its volume. */
const EXPIRY_CHECK_MS = 500;

/** The access control of one node. */
export interface NodeAccess {
  readonly control: AccessControl;
  readonly file?: AccessFile;
  /** Registers the metrics and starts reloading the file. Returns a function that stops the reloading. */
  start(registry: Registry): () => void;
}

/** Reads the access file, if `config` names one. @throws `UsageError` that lists the problems of the file. */
export function loadAccess(config: NodeConfig, log: Log): NodeAccess {
  if (config.accessFile === '') {
    return {
      control: new AccessControl(),
      start(registry) {
        addMetrics(registry, undefined);
        return () => undefined;
      },
    };
  }
  const file = new AccessFile(config, log);
  return {
    control: file.control,
    file,
    start(registry) {
      addMetrics(registry, file);
      const stop = keepPolling(file, (error) => {
        log.error('the access file could not be checked', { error: String(error) });
      });
      const expiries = setInterval(() => {
        file.checkExpiries();
        file.issuers.tick();
      }, EXPIRY_CHECK_MS).unref();
      return () => {
        clearInterval(expiries);
        stop();
        file.denials.endInterval();
      };
    },
  };
}

function addMetrics(registry: Registry, file: AccessFile | undefined): void {
  const { gauge, counterBy } = scraped(registry);
  counterBy(
    'reason',
    'fencepost_access_denials_total',
    'Calls, pipeline operations and streams that this node denied or ended because its access file does not allow them.',
    () => Object.entries(file?.denials.totals ?? {}),
  );
  gauge(
    'fencepost_bearer_token_expiry_timestamp_seconds',
    'Unix time of the earliest expiry among the bearer tokens in the access file; +Inf if no bearer token expires.',
    () => (file?.firstExpiry ?? Infinity) / 1_000,
  );
  gauge(
    'fencepost_issuers_failing',
    'Number of identity providers whose signing keys this node cannot read. The node keeps using the keys that it read last.',
    () => file?.issuers.failing ?? 0,
  );
  gauge(
    'fencepost_access_reload_failing',
    '1 while the access file is invalid. The node keeps using the last valid contents.',
    () => Number(file?.reloadFailing ?? false),
  );
}
