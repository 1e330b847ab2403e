import type { Parameters } from '../parameters.js';

/** Returns the parameters with the production timeouts, and with windows that a small load does not fill. */
export function withDefaultTimes(parameters: Parameters): Parameters {
  const { replica, network, clients } = parameters;
  return {
    ...parameters,
    replica: {
      ...replica,
      tickMs: 50,
      heartbeatMs: 125,
      electionMinMs: 500,
      electionMaxMs: 1_000,
      maxInflightAppends: 64,
      maxInflightBytes: 1_000_000,
    },
    network: { ...network, loss: 0, keepAliveMs: 10_000, room: 1_000 },
    clients: { ...clients, loss: 0 },
  };
}
