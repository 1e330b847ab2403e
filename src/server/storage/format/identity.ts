/**
 * The IDENTITY file names the cluster and node that own a data directory. It is readable text whose last line is a
 * checksum. The decoder re-encodes the parsed value and compares the bytes, so it detects changes of spelling too.
 */
import { crc32c } from '../../../base/digest.js';
import { isHexId, isNodeId, type DirectoryId, type Incarnation, type NodeId } from '../../../base/ids.js';
import { encodeUtf8 } from '../../../base/utf8.js';
import { CorruptBytes, NewerFormat } from '../../../wire/codec/corrupt.js';

const FORMAT = 1;
/** The format of a `restored` directory. A version that reads only format 1 would start it with an empty state. */
const RESTORED_FORMAT = 2;
const decoder = new TextDecoder('utf-8', { fatal: true });

/**
 * A directory is `new` until its database, Genesis and MARK are durable. Only a `member` requires them at start. A
 * `restored` directory is a new one that requires its RESTORE file.
 */
export type Identity =
  | {
      readonly type: 'new' | 'restored';
      readonly cluster: string;
      readonly node: NodeId;
      readonly directory: DirectoryId;
    }
  | {
      readonly type: 'member';
      readonly cluster: string;
      readonly node: NodeId;
      readonly directory: DirectoryId;
      readonly incarnation: Incarnation;
    };

/** Encodes the contents of IDENTITY. */
export function encodeIdentity(identity: Identity): Uint8Array {
  const lines = [
    `fencepost-identity ${identity.type === 'restored' ? RESTORED_FORMAT : FORMAT}`,
    `cluster ${JSON.stringify(identity.cluster)}`,
    `node ${identity.node}`,
    `directory ${identity.directory}`,
    identity.type === 'member' ? `member ${identity.incarnation}` : identity.type,
    '',
  ];
  return withChecksum(lines.join('\n'));
}

function withChecksum(body: string): Uint8Array {
  return encodeUtf8(`${body}checksum ${crc32c(encodeUtf8(body)).toString(16).padStart(8, '0')}\n`);
}

/** The inverse of {@link encodeIdentity}. */
export function decodeIdentity(bytes: Uint8Array): Identity {
  const identity = parse(bytes);
  if (identity === undefined || Buffer.compare(encodeIdentity(identity), bytes) !== 0) {
    const format = intactFormat(bytes);
    if (format > RESTORED_FORMAT) throw new NewerFormat('IDENTITY', format, RESTORED_FORMAT);
    throw new CorruptBytes('IDENTITY', 'is damaged');
  }
  return identity;
}

/** Returns the format version in the first line if the checksum in the last line is correct, and 0 otherwise. */
function intactFormat(bytes: Uint8Array): number {
  const [, body = '', format = '0'] =
    /^(fencepost-identity (\d{1,9})\n.*)checksum \w{8}\n$/s.exec(Buffer.from(bytes).toString()) ?? [];
  return Buffer.compare(withChecksum(body), bytes) === 0 ? Number(format) : 0;
}

function parse(bytes: Uint8Array): Identity | undefined {
  let cluster: unknown;
  let lines: string[];
  try {
    lines = decoder.decode(bytes).split('\n');
    cluster = JSON.parse(lines[1]?.replace(/^cluster /, '') ?? '');
  } catch {
    return undefined;
  }
  const node = lines[2]?.replace(/^node /, '') ?? '';
  const directory = lines[3]?.replace(/^directory /, '') ?? '';
  const incarnation = lines[4]?.replace(/^member /, '') ?? '';
  if (typeof cluster !== 'string' || !isNodeId(node) || !isHexId(directory)) return undefined;
  const common = { cluster, node, directory: directory as DirectoryId };
  if (incarnation === 'new' || incarnation === 'restored') return { type: incarnation, ...common };
  return isHexId(incarnation) ? { type: 'member', ...common, incarnation: incarnation as Incarnation } : undefined;
}
