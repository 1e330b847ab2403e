/** The Raft model's rules for events other than messages: ticks, stalls and completed writes. */
import type { Context } from '../../../src/replica/state.js';
import { majority } from './members.js';
import { advance } from './raft-messages.js';
import { askPreVotes, askWhetherListed, countVote, follow, mayCampaign } from './raft-roles.js';
import { currentElectorate, type RaftModel } from './raft-state.js';

/** Checks that a process counts ticks no faster than its clock runs. */
export class TickCount {
  #firstAt: number | undefined;

  /** Checks a step at `nowMs` in which the core counted `ticks` ticks. */
  check(
    ticks: number,
    ticked: boolean,
    nowMs: number,
    { raft, options }: Readonly<Context>,
    fail: (text: string) => void,
  ): void {
    if (ticked) this.#firstAt ??= nowMs;
    const most = this.#firstAt === undefined ? 0 : (nowMs - this.#firstAt) / options.tickMs + 1;
    if (ticks < 0 || (ticks > 0 && !ticked) || raft.ticks > most + 1e-6) {
      fail(`counts ${raft.ticks} ticks within ${most * options.tickMs} ms`);
    }
  }
}

/** A leader or candidate that was paused for longer than an election timeout becomes a follower. */
export function noticeGap(model: RaftModel, nowMs: number, electionMaxMs: number): void {
  const gap = model.lastStepAt === undefined ? 0 : nowMs - model.lastStepAt;
  model.lastStepAt = nowMs;
  model.firstStepAt ??= nowMs;
  if (gap > electionMaxMs && !model.stalled && model.role !== 'follower') follow(model, model.term, undefined);
}

/** A write pending for longer than an election timeout makes the member a follower until the write completes. */
export function noticeDisk(model: RaftModel, nowMs: number, electionMaxMs: number): void {
  let oldest = nowMs;
  for (const at of model.pendingWrites.values()) oldest = Math.min(oldest, at);
  const stalled = nowMs - oldest > electionMaxMs * backoff(model);
  if (stalled === model.stalled) return;
  model.stalled = stalled;
  if (stalled && model.role !== 'follower') follow(model, model.term, undefined);
}

/** Timeouts grow from the third term in a row without a quick write under a leader. */
function backoff({ terms }: RaftModel): number {
  return [1, 1, 1, 2, 4][terms] ?? 8;
}

/** Advances the model by `count` ticks. */
export function passTicks(model: RaftModel, count: number): void {
  for (let i = 0; i < count; i++) {
    model.ticks++;
    if (model.leading !== undefined) {
      const { heardAt } = model.leading;
      const heard = (voter: string): boolean =>
        voter === model.key || model.ticks - (heardAt.get(voter) ?? 0) < model.minTicks;
      // Check-quorum: a leader that does not hear from a majority steps down (Raft thesis §6.2).
      if (!majority(currentElectorate(model), heard)) follow(model, model.term, undefined);
      continue;
    }
    model.elapsed++;
    if (model.elapsed >= model.timeout * backoff(model)) {
      if (mayCampaign(model)) askPreVotes(model, false);
      else {
        follow(model, model.term, undefined);
        askWhetherListed(model);
      }
    } else passEarly(model);
  }
}

function passEarly(model: RaftModel): void {
  const { early } = model;
  if (early.dueAt === undefined || model.ticks < early.dueAt) return;
  early.dueAt = undefined;
  if (model.role !== 'follower' || !mayCampaign(model)) return;
  early.term = model.term;
  early.lastAt = model.ticks;
  askPreVotes(model, true);
}

/** Records a completed write. A candidate's own vote counts only now that it is durable. */
export function writeDone(model: RaftModel, seq: number, fail: (text: string) => void): void {
  const { write } = model;
  if (write?.seq !== seq) {
    fail(`completed write ${seq}, but the write in flight is ${write?.seq ?? 'none'}`);
    return;
  }
  model.write = undefined;
  if (model.leader !== undefined && model.ticks - model.wroteAt < model.minTicks / 2) model.terms = 0;
  model.stable = write.end;
  model.facts.stable = Math.max(model.facts.stable, write.end);
  model.durable = { term: write.term, vote: write.vote };
  if (write.vote !== undefined) model.votes.set(write.term, write.vote);
  if (model.role === 'real' && write.term === model.term && write.vote === model.key) {
    countVote(model, model.key, true);
  }
  advance(model);
}
