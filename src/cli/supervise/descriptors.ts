/** Finds the file descriptors that this process inherited. */
import { constants, existsSync, readdirSync, readFileSync, readlinkSync } from 'node:fs';

const O_CLOEXEC = 0o2000000;
const O_ACCMODE = 0o3;
/** The highest descriptor that every shell can redirect. Node's event loops fill the free numbers up to it. */
const MAX_SHELL_DESCRIPTOR = 9;

interface Descriptor {
  readonly fd: number;
  /** A path, or a name such as `pipe:[123]`. */
  readonly target: string;
  readonly flags: number;
}

/**
 * The inherited descriptors above 2 that a child process would lose. Node marks the low ones close-on-exec when it
 * starts, so only their targets tell them from its own. Call this before opening any file or connection. The list is
 * empty on other systems than Linux.
 */
export function inheritedDescriptors(): number[] {
  if (!existsSync('/proc/self/fdinfo')) return [];
  const open = readdirSync('/proc/self/fd').flatMap((name) => describe(Number(name)));
  // The first descriptor that Node opens is an event loop, and it gets the lowest free number.
  const firstOwn = Math.min(...open.filter(isEventSource).map(({ fd }) => fd));
  return open
    .filter(({ fd, flags }) => fd > 2 && (flags & O_CLOEXEC) !== 0)
    .filter((one) => one.fd < firstOwn || !belongsToNode(one, open))
    .map(({ fd }) => fd);
}

/** Node holds event sources, both ends of its wake-up pipes, and a spare `/dev/null` for when descriptors run out. */
function belongsToNode(one: Descriptor, open: readonly Descriptor[]): boolean {
  const mode = one.flags & O_ACCMODE;
  if (one.target.startsWith('pipe:'))
    return open.some(({ target, flags }) => target === one.target && (flags & O_ACCMODE) !== mode);
  if (one.target === '/dev/null') return one.fd > MAX_SHELL_DESCRIPTOR && mode === constants.O_RDONLY;
  return isEventSource(one);
}

function isEventSource({ target }: Descriptor): boolean {
  return target.startsWith('anon_inode:');
}

function describe(fd: number): Descriptor[] {
  try {
    const target = readlinkSync(`/proc/self/fd/${fd}`);
    const flags = /^flags:\s*(\d+)/m.exec(readFileSync(`/proc/self/fdinfo/${fd}`, 'latin1'))?.[1] ?? '0';
    return [{ fd, target, flags: parseInt(flags, 8) }];
  } catch {
    // The listing includes the descriptor that read the directory, which is closed by now.
    return [];
  }
}
