import type { Header } from '../../base/api.js';
import { type Revision, ZERO_REVISION } from '../../base/revision.js';
import { OldClusterError } from '../errors.js';

/** The newest incarnation of the cluster that a client has seen. */
export class SeenIncarnation {
  #incarnation = '';
  #revision: Revision = ZERO_REVISION;

  /** The highest revision in any header so far, or 0 before the first header. */
  get revision(): Revision {
    return this.#revision;
  }

  /**
   * Records the header of a response. If it has a different incarnation and a lower revision than the client has seen,
   * the node belongs to a superseded cluster whose tokens are stale. The header is then ignored and an error returned.
   */
  learn(address: string, header: Header): OldClusterError | undefined {
    if (header.incarnation === '') return undefined;
    const other = this.#incarnation !== '' && header.incarnation !== this.#incarnation;
    if (other && header.revision < this.#revision) {
      return new OldClusterError(
        `${address} (node ${header.node}) belongs to incarnation ${header.incarnation} at revision ${header.revision}, ` +
          `older than revision ${this.#revision} of incarnation ${this.#incarnation}, which this client has seen. ` +
          'Its response is ignored: stop that node, or remove it from the endpoints.',
      );
    }
    this.#incarnation = header.incarnation;
    if (header.revision > this.#revision) this.#revision = header.revision;
    return undefined;
  }
}
