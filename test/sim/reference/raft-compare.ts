/** Compares a member's Raft core with the state that the model's rules produce. */
import type { Context } from '../../../src/replica/state.js';
import type { Effect } from '../../../src/replica/types.js';
import { sameEntry } from './log.js';
import { checkChange, checkMembersSettled } from './member-changes.js';
import { electorate, optionalKey } from './members.js';
import { append } from './raft-roles.js';
import { currentElectorate, type RaftModel } from './raft-state.js';

type Persist = Extract<Effect, { readonly type: 'persist' }>['write'];

/**
 * Copies the entries that a leader appended in this step into the model. If the model cannot predict the step's
 * outcome, it copies the rest of the state too, after a plausibility check.
 */
export function adopt(model: RaftModel, context: Readonly<Context>, fail: (text: string) => void): void {
  const { raft } = context;
  const { entries, compactionPoint } = raft.log;
  const last = compactionPoint.index + entries.length;
  if (model.facts.unsure) {
    adoptState(model, context, fail);
    return;
  }
  for (let index = model.log.last + 1; index <= last; index++) {
    const entry = entries[index - compactionPoint.index - 1];
    if (entry === undefined) break;
    if (!model.facts.led.has(entry.term)) {
      fail(`has entry ${index} of term ${entry.term} in its log, which no leader sent`);
      return;
    }
    if (entry.kind === 'noop') fail(`appends a no-op at index ${index} in the middle of term ${entry.term}`);
    if (entry.configuration !== undefined) checkChange(model, entry.configuration, fail);
    append(model, entry);
  }
}

/** Accepts the member's state if it is plausible. The step's outcome depends on an order that was not observable. */
function adoptState(model: RaftModel, context: Readonly<Context>, fail: (text: string) => void): void {
  const { raft } = context;
  if (raft.commit < model.commit && raft.log.compactionPoint.index < model.commit)
    fail(`lowered its commit index to ${raft.commit}`);
  model.log.reset(raft.log.compactionPoint);
  for (const entry of raft.log.entries) model.log.push(entry);
  model.electorates = raft.configurations.map(({ index, configuration }) => electorate(index, configuration));
  model.commit = raft.commit;
  model.vote = optionalKey(raft.hard.vote);
  model.stable = raft.persistence.stable;
  model.facts.stable = Math.max(model.facts.stable, model.stable);
  model.submitted = raft.persistence.submittedTo;
  model.truncateFrom = raft.persistence.truncateFrom;
  model.elapsed = raft.timer.elapsed;
  model.timeout = raft.timer.timeout;
  model.terms = raft.timer.terms;
  model.random.state = raft.random.state;
}

/** Checks and records a log write. It must contain all unwritten changes, in order, and the current hard state. */
export function takeWrite(model: RaftModel, write: Persist, nowMs: number, fail: (text: string) => void): void {
  const vote = optionalKey(write.hard.vote);
  if (model.write !== undefined) fail(`submits write ${write.seq} while write ${model.write.seq} is in flight`);
  if (write.seq !== model.seq + 1) fail(`write ${write.seq} follows write ${model.seq}`);
  if (write.hard.term !== model.term || vote !== model.vote) {
    fail(`write ${write.seq} has term ${write.hard.term}, vote ${vote ?? 'none'}; ${describeModel(model)}`);
  }
  let end = write.entries.at(-1)?.index;
  if (!model.facts.unsure) {
    if (write.truncateFrom !== model.truncateFrom) {
      fail(
        `write ${write.seq} truncates from ${write.truncateFrom ?? 'nothing'}, not from ${model.truncateFrom ?? 'nothing'}`,
      );
    }
    if (write.install?.index !== model.install?.index) {
      fail(`write ${write.seq} installs the wrong snapshot: ${write.install?.index ?? 'nothing'}`);
    }
    let next = model.submitted + 1;
    for (const entry of write.entries) {
      if (entry.index !== next || !sameEntry(entry, model.log.at(next))) {
        fail(`write ${write.seq} has an entry ${entry.index} that differs from the log at index ${next}`);
        break;
      }
      next++;
    }
    end ??= model.submitted;
  }
  model.seq = write.seq;
  model.wroteAt = model.ticks;
  model.write = {
    seq: write.seq,
    term: write.hard.term,
    vote,
    install: write.install !== undefined,
    end: end ?? model.submitted,
  };
  model.submitted = model.write.end;
  model.hardStateDirty = false;
  model.truncateFrom = undefined;
  model.install = undefined;
  model.pendingWrites.set(`log ${write.seq}`, nowMs);
}

/** Compares the core with the model after a step. It compares the log after `from`, or the whole log with `all`. */
export function compareRaft(
  model: RaftModel,
  context: Readonly<Context>,
  from: number,
  all: boolean,
  fail: (text: string) => void,
): void {
  const { raft } = context;
  const vote = optionalKey(raft.hard.vote);
  if (raft.hard.term !== model.term || vote !== model.vote) {
    fail(`is in term ${raft.hard.term}, vote ${vote ?? 'none'}; ${describeModel(model)}`);
  }
  const role = raft.role.type === 'candidate' ? raft.role.stage : raft.role.type;
  const leader = optionalKey(raft.leader);
  if (role !== model.role || leader !== model.leader)
    fail(`is ${role} under ${leader ?? 'nobody'}; ${describeModel(model)}`);
  const members = raft.configurations.at(-1)?.index;
  if (members !== currentElectorate(model).index)
    fail(`uses the configuration at ${members ?? 'nowhere'}; ${describeModel(model)}`);
  checkMembersSettled(model, raft.role.type === 'leader' && raft.role.transfer !== undefined, fail);
  const { timeout } = raft.timer;
  if (timeout !== model.timeout) fail(`has an election timeout of ${timeout} ticks, not the drawn ${model.timeout}`);
  if (raft.attempt !== model.attempt) fail(`has campaigned ${raft.attempt} times; ${describeModel(model)}`);
  if (raft.commit !== model.commit) fail(`has committed ${raft.commit}; ${describeModel(model)}`);
  if (context.applied !== model.commit) fail(`has applied ${context.applied} of ${model.commit} committed`);
  if (raft.persistence.stable !== model.stable) {
    fail(`treats index ${raft.persistence.stable} as durable, but the durable index is ${model.stable}`);
  }
  compareLog(model, context, all ? 0 : from, fail);
  if (model.write !== undefined) return;
  const { hardStateDirty: hardWaits, truncateFrom, install, submitted, log } = model;
  if (hardWaits || truncateFrom !== undefined || install !== undefined || submitted < log.last) {
    fail(`has unsaved changes up to index ${log.last}, but submits no write after index ${submitted}`);
  }
}

function compareLog(model: RaftModel, { raft }: Readonly<Context>, from: number, fail: (text: string) => void): void {
  const { compactionPoint, entries } = raft.log;
  const { log } = model;
  if (compactionPoint.index !== log.compactionPoint.index) {
    if (compactionPoint.index < log.compactionPoint.index || compactionPoint.index > model.snapshotIndex) {
      fail(
        `compacted its log up to ${compactionPoint.index}, but the newest durable snapshot is at ${model.snapshotIndex}`,
      );
      return;
    }
    log.compact(compactionPoint.index);
    while ((model.electorates[1]?.index ?? Infinity) <= model.snapshotIndex) model.electorates.shift();
  }
  if (compactionPoint.term !== log.compactionPoint.term || entries.length !== log.entries.length) {
    fail(
      `has a log from ${compactionPoint.index} (term ${compactionPoint.term}) to ${compactionPoint.index + entries.length}; ${describeModel(model)}`,
    );
    return;
  }
  for (let at = Math.max(0, from - compactionPoint.index); at < entries.length; at++) {
    const entry = entries[at];
    if (entry === undefined || entry === log.entries[at]) continue;
    if (!sameEntry(entry, log.entries[at])) {
      fail(
        `has an entry ${entry.index} of term ${entry.term} that differs from the received one of term ${log.entries[at]?.term ?? 0}`,
      );
      return;
    }
    log.entries[at] = entry;
  }
}

function describeModel({ term, vote, role, leader, attempt, commit, log }: RaftModel): string {
  return (
    `in the model it is ${role} of term ${term} under ${leader ?? 'nobody'}, vote ${vote ?? 'none'}, ` +
    `${attempt} campaigns, log to ${log.last}, ${commit} committed`
  );
}
