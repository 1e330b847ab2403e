/** The history of a simulated process: the production recorder and queries over a folder in memory. */
import { type Block, joined, mayJoin, partAfter } from '../../../src/server/history/block.js';
import type { OwnHistory } from '../../../src/server/history/history.js';
import type { Source } from '../../../src/server/history/page.js';
import { Recorder } from '../../../src/server/history/recorder.js';
import { readStretch } from '../../../src/server/history/stretch.js';
import type { Context } from '../../../src/core/replica/state.js';

/** Stands in for `LocalHistory`, whose files and compression cannot run in virtual time. */
export class SimHistory implements OwnHistory {
  readonly recorder: Recorder;
  readonly #folder: Block[];

  /** `folder` outlives the process. */
  constructor(context: Readonly<Context>, folder: Block[]) {
    this.recorder = new Recorder(context);
    this.#folder = folder;
  }

  get earliestUnixMs(): number {
    return this.#blocks().find(({ span }) => span.fromUnixMs > 0)?.span.fromUnixMs ?? Infinity;
  }

  get latestUnixMs(): number {
    return this.recorder.open.span.toUnixMs;
  }

  get awaitsAdvance(): boolean {
    return this.recorder.awaitsAdvance;
  }

  readonly read: Source = (call, from, stopRevision) => {
    const noFiles = { blocks: [], through: 0, read: () => Promise.resolve(undefined) };
    return readStretch(noFiles, this.#blocks(), call, from, stopRevision);
  };

  /** Stores the recorded blocks. A crash loses all later ones. */
  flush(): void {
    this.recorder.closeBlock();
    for (const block of this.recorder.waiting.splice(0)) {
      const last = this.#folder.at(-1);
      const part = partAfter(last?.span, block);
      if (part === undefined) continue;
      if (last !== undefined && mayJoin(last.span, part.span)) this.#folder.splice(-1, 1, joined(last, part));
      else this.#folder.push(part);
    }
  }

  #blocks(): Block[] {
    const stored = this.#folder.at(-1)?.span.through ?? 0;
    return [...this.#folder, ...this.recorder.unstored().filter(({ span }) => span.through > stored)];
  }
}
