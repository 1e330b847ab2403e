/** Gauges for the certificates in use, which can differ from those in the files. */
import type { X509Certificate } from 'node:crypto';
import { Gauge, type Registry } from '@prometheus-io/client';
import type { Certificates } from '../../credentials/tls/certificates.js';
import { scraped } from '../../log/scraped.js';

export type PortCertificates = Pick<Certificates, 'port' | 'material' | 'expiries' | 'reloadFailing'>;

/** Registers the gauges for the ports that use TLS. A node without TLS has none. */
export function addCertificateGauges(registry: Registry, ports: readonly PortCertificates[]): void {
  if (ports.length === 0) return;
  new Gauge({
    name: 'fencepost_certificate_expiry_timestamp_seconds',
    help: 'Unix time of the earliest expiry among the certificates that the node has loaded from this file.',
    labelNames: ['port', 'file'],
    registers: [registry],
    collect() {
      for (const { port, material } of ports) {
        this.set({ port, file: 'cert' }, firstExpiry([material.own, ...material.intermediates]));
        if (material.authorities.length > 0) this.set({ port, file: 'ca' }, firstExpiry(material.authorities));
      }
    },
  });
  new Gauge({
    name: 'fencepost_certificate_warning_timestamp_seconds',
    help: 'Unix time at which the node starts to warn that a certificate from this file will expire.',
    labelNames: ['port', 'file'],
    registers: [registry],
    collect() {
      for (const { port, expiries } of ports)
        for (const [file, listed] of Object.entries(expiries)) {
          const warningTimes = listed.map(({ at, noticeMs }) => at - noticeMs);
          if (warningTimes.length > 0) this.set({ port, file }, Math.min(...warningTimes) / 1_000);
        }
    },
  });
  scraped(registry).gaugeBy(
    'port',
    'fencepost_certificate_reload_failing',
    '1 while the certificate files of this port are invalid. The node keeps using the last valid certificates.',
    () => ports.map(({ port, reloadFailing }) => [port, Number(reloadFailing)]),
  );
}

function firstExpiry(certificates: readonly X509Certificate[]): number {
  return Math.min(...certificates.map(({ validTo }) => Date.parse(validTo))) / 1_000;
}
