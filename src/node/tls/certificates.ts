/**
 * The certificates in force at one port, and their reload. The files are read again and again by their paths, and their
 * contents compared: events of the file system miss a swapped symbolic link (Kubernetes) and much on mounted volumes.
 */
import { readFileSync } from 'node:fs';
import { readFile } from 'node:fs/promises';
import { isDeepStrictEqual } from 'node:util';
import type { NodeId } from '../../base/ids.js';
import { messageOf } from '../../transport/channel.js';
import type { NodeConfig } from '../config/types.js';
import type { Log } from '../log.js';
import { checkMaterial, type Found, type Material, type PortFiles } from './material.js';

/** The ports that can have TLS, as the names of their settings begin. */
export type Port = 'client' | 'peer';

interface Place {
  readonly name: string;
  readonly path: string;
}

interface Source {
  readonly port: Port;
  readonly places: PortFiles<Place>;
  readonly member: NodeId | undefined;
}

/** See the head of the file. */
export class Certificates {
  readonly #source: Source;
  readonly #log: Log;
  #material: Material;
  /** What the material was made of. */
  #taken: PortFiles<Found>;
  /** What the last look found. */
  #seen: PortFiles<Found>;
  /** Why that was not taken, as logged already. */
  #refusal: string | undefined;

  private constructor(source: Source, files: PortFiles<Found>, material: Material, log: Log) {
    this.#source = source;
    this.#log = log;
    this.#material = material;
    this.#taken = files;
    this.#seen = files;
  }

  /** Reads the files of `port`. Undefined when it has none, or when they cannot be used: then `faults` has grown. */
  static load(config: NodeConfig, port: Port, log: Log, faults: string[]): Certificates | undefined {
    const place = (kind: 'Cert' | 'Key' | 'Ca'): Place => {
      const path = config[`${port}${kind}File`];
      return { name: `${port}${kind}File (${path})`, path };
    };
    if (place('Cert').path === '') return undefined;
    const places = { cert: place('Cert'), key: place('Key'), ca: place('Ca').path === '' ? undefined : place('Ca') };
    const member = port === 'peer' ? config.nodeId : undefined;
    const files = { cert: readNow(places.cert), key: readNow(places.key), ca: places.ca && readNow(places.ca) };
    const checked = checkMaterial(files, member);
    if (!('faults' in checked)) return new Certificates({ port, places, member }, files, checked, log);
    faults.push(...checked.faults);
    return undefined;
  }

  /** Whose they are. */
  get port(): Port {
    return this.#source.port;
  }

  /** What the next handshake is made with; another object after each reload. */
  get material(): Material {
    return this.#material;
  }

  /** The files cannot be used as they are now: older ones are in force, and a restart would fail. */
  get refused(): boolean {
    return this.#refusal !== undefined;
  }

  /** Looks at the files once, and takes them if they are new, at rest and good. */
  async look(): Promise<void> {
    const { port, places, member } = this.#source;
    const { cert, key, ca } = places;
    const files = { cert: await read(cert), key: await read(key), ca: ca && (await read(ca)) };
    // Only what two looks found alike: a bundle of which half the certificates are written looks whole.
    const atRest = isDeepStrictEqual(files, this.#seen);
    this.#seen = files;
    if (!atRest || (!this.refused && isDeepStrictEqual(files, this.#taken))) return;
    // Refused files are judged at each look: a certificate that is not valid yet will be.
    const checked = checkMaterial(files, member);
    if ('faults' in checked) {
      const faults = checked.faults.join('; ');
      if (faults !== this.#refusal)
        this.#log.error('the certificate files cannot be used; the old certificates stay in force', { port, faults });
      this.#refusal = faults;
      return;
    }
    this.#announce(checked);
    this.#material = checked;
    this.#taken = files;
    this.#refusal = undefined;
  }

  #announce(next: Material): void {
    const { port } = this;
    const { serialNumber: serial, validTo } = next.own;
    this.#log.info('certificates reloaded', { port, serial, validTo, authorities: next.authorities.length });
    // By which names clients call, a node cannot know; a renewal that forgets one is the usual accident.
    const namesOf = ({ own }: Material) => own.subjectAltName?.split(', ') ?? [];
    const lost = namesOf(this.#material).filter((name) => !namesOf(next).includes(name));
    if (port === 'client' && lost.length > 0)
      this.#log.warn('the new certificate lacks names of the old one; clients that use them cannot connect', {
        names: lost.join(', '),
      });
  }
}

function readNow({ name, path }: Place): Found {
  try {
    return { name, text: readFileSync(path, 'utf8') };
  } catch (error) {
    return { name, error: messageOf(error) };
  }
}

/** A volume that hangs must not stop the heartbeats of a running node. */
async function read({ name, path }: Place): Promise<Found> {
  try {
    return { name, text: await readFile(path, 'utf8') };
  } catch (error) {
    return { name, error: messageOf(error) };
  }
}
