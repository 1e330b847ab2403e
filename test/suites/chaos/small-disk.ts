/** The disk for the "disk full" fault. */
import { execFileSync } from 'node:child_process';
import { mkdirSync, statfsSync } from 'node:fs';

const SIZE = '256m';
/** The space that stays free after `fill`: a few blocks of the log. */
const LEFT_BYTES = 64 * 1024;

/** A tmpfs for one node's data that can be shrunk until it is full. It needs root and `mount`. */
export class SmallDisk {
  readonly path: string;

  private constructor(path: string) {
    this.path = path;
  }

  /** Mounts a new tmpfs at `path`. If that is not possible, returns the reason as a string. */
  static mount(path: string): SmallDisk | string {
    if (process.getuid?.() !== 0) return 'not root';
    mkdirSync(path);
    try {
      execFileSync('mount', ['-t', 'tmpfs', '-o', `size=${SIZE}`, 'tmpfs', path], { stdio: 'pipe' });
    } catch (error) {
      return `mount failed: ${String(error)}`;
    }
    return new SmallDisk(path);
  }

  /** Shrinks the disk so that at most a few blocks are free. */
  fill(): void {
    const { bsize, blocks, bfree } = statfsSync(this.path);
    if (bfree * bsize > LEFT_BYTES) this.#resize(`${(blocks - bfree) * bsize + LEFT_BYTES}`);
  }

  /** Restores the original size. */
  empty(): void {
    this.#resize(SIZE);
  }

  /** Unmounts lazily: the files disappear once no process has them open. */
  unmount(): void {
    execFileSync('umount', ['--lazy', this.path], { stdio: 'pipe' });
  }

  #resize(size: string): void {
    execFileSync('mount', ['-o', `remount,size=${size}`, this.path], { stdio: 'pipe' });
  }
}
