import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '../../../base/ids.js';
import { type FileContents, type FileSetting, type PolledFiles, read, readNow } from '../../config/polled-files.js';
import type { NodeConfig } from '../../config/types.js';
import type { Log } from '../../log/log.js';
import { authorityExpiries, chainExpiries, type Expiry } from './expiry.js';
import { checkMaterial, type PortFiles, type TlsMaterial } from './material.js';
import { OpenConnections } from './open-connections.js';

/** A port that can use TLS. The value is also the prefix of the port's settings. */
export type Port = 'client' | 'peer';

/** The expiries that matter in each file of a port. The first in `cert` is that of the node's own certificate. */
type PortExpiries = Readonly<Record<'cert' | 'ca', readonly Expiry[]>>;

interface Source {
  readonly port: Port;
  readonly places: PortFiles<FileSetting>;
  readonly member: NodeId | undefined;
}

/** The current certificates of one port. */
export class Certificates implements PolledFiles {
  /** A reload closes those whose CA it removes. */
  readonly connections: OpenConnections;
  readonly #source: Source;
  readonly #log: Log;
  #material: TlsMaterial;
  #expiries: PortExpiries;
  /** The file contents from which `#material` was built. */
  #loaded: PortFiles<FileContents>;
  /** The file contents at the last poll. */
  #seen: PortFiles<FileContents>;
  /** The reason why those contents were rejected. It has already been logged. */
  #rejection: string | undefined;

  private constructor(source: Source, files: PortFiles<FileContents>, material: TlsMaterial, log: Log) {
    this.connections = new OpenConnections(material);
    this.#source = source;
    this.#log = log;
    this.#material = material;
    this.#expiries = expiriesOf(source.port, material, undefined);
    this.#loaded = files;
    this.#seen = files;
  }

  /** Reads the files of `port`. Returns undefined if none are set, or if they are invalid, which adds to `problems`. */
  static load(config: NodeConfig, port: Port, log: Log, problems: string[]): Certificates | undefined {
    const place = (kind: 'Cert' | 'Key' | 'Ca'): FileSetting => {
      const path = config[`${port}${kind}File`];
      return { name: `${port}${kind}File (${path})`, path };
    };
    if (place('Cert').path === '') return undefined;
    const places = { cert: place('Cert'), key: place('Key'), ca: place('Ca').path === '' ? undefined : place('Ca') };
    const member = port === 'peer' ? config.nodeId : undefined;
    const files = { cert: readNow(places.cert), key: readNow(places.key), ca: places.ca && readNow(places.ca) };
    const checked = checkMaterial(files, member);
    if (!('problems' in checked)) return new Certificates({ port, places, member }, files, checked, log);
    problems.push(...checked.problems);
    return undefined;
  }

  get port(): Port {
    return this.#source.port;
  }

  /** The material for the next handshake. Each reload replaces the object. */
  get material(): TlsMaterial {
    return this.#material;
  }

  get expiries(): PortExpiries {
    return this.#expiries;
  }

  /** True while the files are invalid. The older certificates remain in use, and a restart would fail. */
  get reloadFailing(): boolean {
    return this.#rejection !== undefined;
  }

  get alarm(): string | undefined {
    if (!this.reloadFailing) return undefined;
    return `the certificate files of the ${this.port} port are invalid, so the older certificates remain in use and a restart would fail; fix the problems that the log lists`;
  }

  async poll(complete = false): Promise<void> {
    const { port, places, member } = this.#source;
    const { cert, key, ca } = places;
    const files = { cert: await read(cert), key: await read(key), ca: ca && (await read(ca)) };
    // Two consecutive polls must agree, because a half-written bundle can look complete.
    const stable = complete || isDeepStrictEqual(files, this.#seen);
    this.#seen = files;
    if (!stable || (!this.reloadFailing && isDeepStrictEqual(files, this.#loaded))) return;
    // Rejected files are validated again at each poll, because a certificate can become valid with time.
    const checked = checkMaterial(files, member);
    if ('problems' in checked) {
      const problems = checked.problems.join('; ');
      if (problems !== this.#rejection)
        this.#log.error('the certificate files cannot be used; the old certificates remain in use', {
          port,
          faults: problems,
        });
      this.#rejection = problems;
      return;
    }
    this.#announce(checked);
    this.#material = checked;
    this.#expiries = expiriesOf(port, checked, this.#expiries.cert[0]);
    this.#loaded = files;
    this.#rejection = undefined;
    const closed = await this.connections.trustOnly(checked);
    if (closed > 0) this.#log.info('closed the connections whose CA was removed', { port, connections: closed });
  }

  #announce(next: TlsMaterial): void {
    const { port } = this;
    const { serialNumber: serial, validTo } = next.own;
    this.#log.info('certificates reloaded', { port, serial, validTo, authorities: next.authorities.length });
    // The node cannot know which names its clients dial, but omitting a name is a common mistake at renewal.
    const namesOf = ({ own }: TlsMaterial) => own.subjectAltName?.split(', ') ?? [];
    const lost = namesOf(this.#material).filter((name) => !namesOf(next).includes(name));
    if (port === 'client' && lost.length > 0)
      this.#log.warn('the new certificate lacks names of the old one; clients that use them cannot connect', {
        names: lost.join(', '),
      });
  }
}

/**
 * A certificate that ends no later than the one that it `replaced` is no renewal, so it keeps that one's notice. An
 * operator who renews once a year would miss the last tenth of a single day.
 */
function expiriesOf(port: Port, material: TlsMaterial, replaced: Expiry | undefined): PortExpiries {
  const chain = [material.own, ...material.intermediates];
  return {
    cert: chainExpiries(chain, `${port}CertFile`).map((each) =>
      each.what === replaced?.what && each.at <= replaced.at
        ? { ...each, noticeMs: Math.max(each.noticeMs, replaced.noticeMs) }
        : each,
    ),
    ca: authorityExpiries(material.authorities, chain, `${port}CaFile`),
  };
}
