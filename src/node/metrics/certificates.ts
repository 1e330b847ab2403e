/** Gauges of the certificates in force, which need not be those in the files. */
import type { X509Certificate } from 'node:crypto';
import { Gauge, type Registry } from 'prom-client';
import type { Certificates } from '../tls/certificates.js';

/** Puts the gauges of the ports that have TLS into `registry`; a node without TLS shows none. */
export function addCertificateGauges(registry: Registry, ports: readonly Certificates[]): void {
  if (ports.length === 0) return;
  new Gauge({
    name: 'fencepost_certificate_expiry_timestamp_seconds',
    help: 'Unix time at which the first of the certificates in force from a file expires.',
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
    name: 'fencepost_certificate_reload_failing',
    help: '1 while the certificate files of a port cannot be used, and older certificates are in force.',
    labelNames: ['port'],
    registers: [registry],
    collect() {
      for (const { port, refused } of ports) this.set({ port }, Number(refused));
    },
  });
}

function firstExpiry(certificates: readonly X509Certificate[]): number {
  return Math.min(...certificates.map(({ validTo }) => Date.parse(validTo))) / 1_000;
}
