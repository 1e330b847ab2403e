import type { Switch } from './mutant.js';

/** Mutants of the lease state machine, the leader's lease clock and the calls that a leader serves. */
export const LEASE_SWITCHES: readonly Switch[] = [
  // Forwarded calls and commands from another term.
  {
    name: 'call-for-another-leadership-served',
    area: 'lease',
    file: 'src/replica/replica.ts',
    text: 'if (context.leadership?.term !== term) complete(',
    replacement: 'if (context.leadership === undefined) complete(',
    rule: 'A call forwarded in one term is not served in another, where it could take effect after its response.',
    source: 'docs/internals/leases.md',
  },
  {
    name: 'expire-of-another-term',
    area: 'lease',
    file: 'src/lease/release.ts',
    text: "CommandOf<'expire'>, term: number, doing: Doing): void {\n  if (command.term !== term) return;",
    replacement: "CommandOf<'expire'>, term: number, doing: Doing): void {\n  if (term < 0) return;",
    rule: 'An Expire has no effect if it is logged in a different term than it was proposed in.',
    source: 'scenario L1',
  },
  // Renewals.
  {
    name: 'renewal-without-round',
    area: 'lease',
    file: 'src/replica/expiry/renewal.ts',
    text: 'afterRound(context, leadership, settled);',
    replacement: 'settled();',
    rule: 'A renewal is acknowledged only after a ReadIndex round.',
    source: 'scenario RD2; docs/internals/leases.md',
  },
  {
    name: 'round-under-way-joined',
    area: 'lease',
    file: 'src/raft/read-index.ts',
    text: "emit(raft, { type: 'pendingRound', round: role.rounds.issued + 1 });",
    replacement:
      "emit(raft, { type: 'pendingRound', round: Math.max(role.rounds.issued, role.rounds.confirmed + 1) });",
    rule: 'The ReadIndex round that confirms a request starts after the request arrived.',
    source: 'scenario RD2; scenario RD3',
  },
  {
    name: 'round-taken-as-confirmed',
    area: 'lease',
    file: 'src/raft/read-index.ts',
    text: 'voter === raft.key ? rounds.issued : (leading.peers.get(voter)?.round ?? 0),',
    replacement: 'leading.peers.has(voter) || voter === raft.key ? rounds.issued : 0,',
    rule: 'A ReadIndex round needs responses from a quorum.',
    source: 'Raft thesis §6.4',
  },
  {
    name: 'renewal-does-not-move-the-clock',
    area: 'lease',
    file: 'src/replica/expiry/renewal.ts',
    text: '  renewTimed(timed, arrivedAt);\n',
    replacement: '  if (arrivedAt < 0) renewTimed(timed, arrivedAt);\n',
    rule: 'A renewal restarts the TTL from the time of its arrival.',
    source: 'docs/internals/leases.md',
    quick: true,
  },
  {
    name: 'repeated-grant-is-no-renewal',
    area: 'lease',
    file: 'src/replica/expiry/renewal.ts',
    text: `    renewOne(context, leadership, timed, arrivedAt, () => {
      unlessExpiring(leadership, [lease], resume);
    });
  }
}`,
    replacement: `    if (arrivedAt < 0) {
      renewOne(context, leadership, timed, arrivedAt, resume);
    }
    unlessExpiring(leadership, [lease], resume);
  }
}`,
    rule: 'A repeated Acquire follows all the rules of a renewal.',
    source: 'docs/internals/leases.md',
  },
  {
    name: 'repeated-grant-without-void',
    area: 'lease',
    file: 'src/replica/expiry/renewal.ts',
    text: `    renewOne(context, leadership, timed, arrivedAt, () => {
      unlessExpiring(leadership, [lease], resume);
    });
  }
}`,
    replacement: `    if (timed.expiring === undefined) renewTimed(timed, arrivedAt);
    unlessExpiring(leadership, [lease], resume);
  }
}`,
    rule: 'A repeated Acquire of a checkpointed lease is acknowledged only after its ClearCheckpoint.',
    source: 'scenario L6; docs/internals/leases.md',
  },
  {
    name: 'recorded-grant-answered',
    area: 'lease',
    file: 'src/replica/requests/respond.ts',
    text: 'if (now?.token === lease.token) {',
    replacement: 'if (now?.token === lease.token || lease.token > 0) {',
    also: [
      {
        file: 'src/replica/requests/respond.ts',
        text: "answerAcquire(context, served, { type: 'granted', lease: leaseView(now) });",
        replacement: "answerAcquire(context, served, { type: 'granted', lease: leaseView(now ?? lease) });",
      },
    ],
    rule: 'A grant response reflects the state at the time that it is sent.',
    source: 'docs/internals/leases.md',
  },
  // Expire.
  {
    name: 'expiring-state-off',
    area: 'lease',
    file: 'src/replica/leadership.ts',
    text: 'else timed.expiring = [];',
    replacement: 'else enqueue(clock, timed, context.time.nowMs + RETRY_MS);',
    rule: 'While an Expire is in flight, calls for that lease wait for its outcome.',
    source: 'scenario L2',
  },
  {
    name: 'expire-of-another-token',
    area: 'lease',
    file: 'src/lease/release.ts',
    // The version check alone would protect most successors, so this mutant removes it too.
    text: 'const lease = liveLease(state, key);\n    if (lease?.version !== key.version) continue;',
    replacement: 'const lease = state.leases.get(key.domain);\n    if (lease === undefined) continue;',
    rule: 'An Expire ends only the lease that it names, never a later lease of the domain.',
    source: 'scenario L1; docs/internals/leases.md',
  },
  {
    name: 'expire-of-another-version',
    area: 'lease',
    file: 'src/lease/release.ts',
    text: 'if (lease?.version !== key.version) continue;',
    replacement: 'if (lease === undefined) continue;',
    rule: 'An Expire is ignored if a Checkpoint or ClearCheckpoint of the lease was applied after it was decided.',
    source: 'docs/internals/leases.md',
  },
  {
    name: 'waiters-of-an-ended-lease-dropped',
    area: 'lease',
    file: 'src/replica/expiry/clock.ts',
    text: '  const { expiring = [], voidWanted } = timed;',
    replacement: '  const { voidWanted } = timed;\n  const expiring: (() => void)[] = [];',
    rule: 'Calls that wait for the outcome of an Expire get a response when the lease ends.',
    source: 'scenario L2',
  },
  // Checkpoint and ClearCheckpoint.
  {
    name: 'flag-set-at-apply',
    area: 'lease',
    file: 'src/replica/expiry/renewal.ts',
    text: '  if (timed.checkpointIndex > context.applied) return true;\n',
    replacement: '',
    rule: 'A lease counts as checkpointed as soon as its Checkpoint is proposed.',
    source: 'scenario L6; docs/internals/leases.md',
  },
  {
    name: 'checkpoint-not-voided',
    area: 'lease',
    file: 'src/replica/expiry/renewal.ts',
    text: 'return lease?.token === timed.token && lease.checkpointLeftMs !== undefined;',
    replacement: 'return lease?.token === timed.token && lease.token === 0;',
    rule: 'A renewal of a checkpointed lease is acknowledged only after a ClearCheckpoint.',
    source: 'scenario L6; docs/internals/leases.md',
  },
  {
    name: 'only-the-writer-voids',
    area: 'lease',
    file: 'src/replica/expiry/renewal.ts',
    text: 'lease.checkpointLeftMs !== undefined;',
    replacement: 'lease.checkpointLeftMs !== undefined && timed.checkpointIndex > 0;',
    rule: 'A renewal also clears a Checkpoint that an earlier leader wrote.',
    source: 'scenario L6; docs/internals/leases.md',
  },
  {
    name: 'answered-when-void-is-appended',
    area: 'lease',
    file: 'src/replica/expiry/renewal.ts',
    text: "{ type: 'void', leases }, { resume });",
    replacement: "{ type: 'void', leases });\n    if (index !== undefined) resume();",
    rule: 'A renewal of a checkpointed lease waits until its ClearCheckpoint is applied, not just appended.',
    source: 'scenario L6; docs/internals/leases.md',
  },
  {
    name: 'checkpoint-not-read',
    area: 'lease',
    file: 'src/replica/expiry/clock.ts',
    text: 'function leftWhenFound({ ttlMs, checkpointLeftMs }: Lease): number {\n  return checkpointLeftMs ?? leaderTtl(ttlMs);',
    replacement: 'function leftWhenFound({ ttlMs }: Lease): number {\n  return leaderTtl(ttlMs);',
    rule: 'A new leader gives a lease only its checkpointed TTL, so leader changes cannot keep it alive forever.',
    source: 'scenario L5; docs/guarantees.md',
  },
  // The leader's lease clock.
  {
    name: 'served-before-the-noop',
    area: 'lease',
    file: 'src/replica/requests/dispatch.ts',
    text: 'if (leadership.ready === undefined) leadership.waiting.push(served);\n  else start(context, leadership, served);',
    replacement: 'start(context, leadership, served);',
    rule: 'A leader serves no call before its own no-op is applied.',
    source: 'scenario RD1',
  },
  {
    name: 'clock-before-the-noop',
    area: 'lease',
    file: 'src/replica/leadership.ts',
    text: "    log(context, 'info', 'elected leader', { term });\n",
    replacement: '    becomeReady(context, context.leadership);\n',
    also: [
      {
        file: 'src/replica/apply.ts',
        text: '  else if (entry.term === leadership.term) {\n',
        replacement: '  else if (entry.term < 0) {\n',
      },
    ],
    rule: 'A new leader starts its lease timers and serves calls only after its no-op is applied.',
    source: 'scenario RD1; docs/internals/leases.md',
  },
  {
    // See also etcd#12291.
    name: 'wall-clock-deadline',
    area: 'lease',
    file: 'src/replica/leadership.ts',
    text: '  takeOver(leadership.clock, liveLeases(context.lease), nowMs);\n',
    replacement:
      '  takeOver(leadership.clock, liveLeases(context.lease), nowMs);\n  (leadership.clock as { unixMs?: number }).unixMs = context.time.unixMs;\n',
    also: [
      {
        file: 'src/replica/expiry/clock.ts',
        text: 'return startTiming(clock, lease, found.from, leftWhenFound(lease));',
        replacement:
          'const { unixMs } = clock as { unixMs?: number };\n    const leftMs = lease.grantedAtUnixMs + leaderTtl(lease.ttlMs) - (unixMs ?? 0);\n    return startTiming(clock, lease, found.from, lease.checkpointLeftMs ?? Math.max(0, leftMs));',
      },
    ],
    rule: 'A new leader never uses the wall clock to shorten a lease.',
    source: 'scenario L7',
  },
  {
    name: 'lease-clock-kept-across-terms',
    area: 'lease',
    file: 'src/replica/leadership.ts',
    text: '  if (leadership !== undefined && (!leads || leadership.term !== term)) {\n    context.leadership = undefined;\n',
    replacement:
      '  const kept = context as { clock?: Leadership["clock"] };\n  if (leadership !== undefined && (!leads || leadership.term !== term)) {\n    kept.clock = leadership.clock;\n    context.leadership = undefined;\n',
    also: [
      {
        file: 'src/replica/leadership.ts',
        text: 'clock: createClock(),',
        replacement: 'clock: kept.clock ?? createClock(),',
      },
      {
        file: 'src/replica/leadership.ts',
        text: '  takeOver(leadership.clock, liveLeases(context.lease), nowMs);\n',
        replacement:
          '  for (const [domain, { token }] of leadership.clock.timed) {\n    if (leaseOf(context.lease, domain)?.token !== token) leadership.clock.timed.delete(domain);\n  }\n  takeOver(leadership.clock, liveLeases(context.lease), nowMs);\n',
      },
    ],
    rule: 'A leader discards its lease timers when it steps down.',
    source: 'scenario L1; docs/internals/leases.md',
  },
  {
    name: 'granted-lease-not-timed',
    area: 'lease',
    file: 'src/replica/apply.ts',
    text: 'for (const lease of applied.granted) startTiming(leadership.clock, lease, from, leaderTtl(lease.ttlMs));',
    replacement:
      'for (const lease of applied.granted) startTiming(leadership.clock, lease, from, leaderTtl(lease.ttlMs) * 1e6);',
    rule: 'A lease that is not renewed expires within the takeover bound.',
    source: 'docs/guarantees.md',
  },
  // Calls.
  {
    name: 'read-without-round',
    area: 'lease',
    file: 'src/replica/requests/dispatch.ts',
    text: `      afterRound(context, leadership, () => {
        answerRead(context, served, () => domainAnswer(context, call.domain));
      });`,
    replacement: '      answerRead(context, served, () => domainAnswer(context, call.domain));',
    rule: 'A linearizable read waits for a ReadIndex round.',
    source: 'Raft thesis §6.4; scenario RD2',
  },
  {
    name: 'handed-back-as-not-done',
    area: 'lease',
    file: 'src/replica/requests/dispatch.ts',
    text: "result: { type: 'notLeader', outcome: served.proposed ? 'unknown' : 'not-done' },",
    replacement: "result: { type: 'notLeader', outcome: 'not-done' },",
    rule: 'A deposed leader reports an unknown outcome for a call whose entry may be in a log.',
    source: 'docs/internals/raft.md',
  },
  {
    name: 'earlier-attempt-forgotten',
    area: 'lease',
    file: 'src/replica/requests/route.ts',
    text: "if (outcome === 'unknown') entry.attempted = true;",
    replacement: 'if (outcome === undefined) entry.attempted = true;',
    rule: 'If an earlier attempt had an unknown outcome, so does the call, even if its last attempt was rejected.',
    source: 'docs/errors.md',
  },
  {
    name: 'call-lost-with-the-leadership',
    area: 'lease',
    file: 'src/replica/leadership.ts',
    text: '    handBack(context, leadership);\n',
    replacement: '    if (term < 0) handBack(context, leadership);\n',
    rule: 'A leader that steps down returns its open calls to the nodes that received them.',
    source: 'scenario E9; docs/internals/raft.md',
  },
  // Requests and their ids.
  {
    name: 'known-id-not-looked-up',
    area: 'lease',
    file: 'src/lease/acquire.ts',
    text: 'if (found !== undefined) return repeated(state, command, found, doing);',
    replacement: "if (found?.type === 'waiting') return repeated(state, command, found, doing);",
    rule: 'A request with a known id gets a response from the state and is not executed again.',
    source: 'docs/guarantees.md',
    quick: true,
  },
  {
    name: 'forgotten-off',
    area: 'lease',
    file: 'src/lease/acquire.ts',
    text: 'if (command.seenRevision < forgotten) return',
    replacement: 'if (command.seenRevision < 0) return',
    rule: 'A request that may be a copy of an evicted one is rejected as too old.',
    source: 'docs/guarantees.md; docs/internals/leases.md',
  },
  {
    name: 'lease-drops-its-id',
    area: 'lease',
    file: 'src/lease/mutate.ts',
    text: '  hold(state.requests, requestId, domain);\n',
    replacement: '  if (token < 0) hold(state.requests, requestId, domain);\n',
    rule: 'The request id of a live lease is remembered.',
    source: 'docs/internals/leases.md',
  },
  {
    name: 'early-withdrawal-forgotten',
    area: 'lease',
    file: 'src/lease/release.ts',
    text: "    finishUngranted(state, command, undefined, 'withdrawn');\n",
    replacement: "    if (requestId.length === 0) finishUngranted(state, command, undefined, 'withdrawn');\n",
    rule: 'A request id that was withdrawn before its Acquire arrived is never granted.',
    source: 'docs/internals/leases.md',
  },
  {
    name: 'release-of-another-token',
    area: 'lease',
    file: 'src/lease/release.ts',
    text: 'const lease = liveLease(state, command);\n  if (lease !== undefined) {\n    if (isForeign',
    replacement: 'const lease = state.leases.get(command.domain);\n  if (lease !== undefined) {\n    if (isForeign',
    rule: 'A Release ends only the lease that it names, so a late copy is harmless.',
    source: 'docs/internals/leases.md',
  },
  {
    name: 'held-domain-granted',
    area: 'lease',
    file: 'src/lease/slots.ts',
    text: 'return state.leases.has(name) || state.coolDowns.has(name) ? undefined : name;',
    replacement: 'return state.coolDowns.has(name) ? undefined : name;',
    rule: 'A domain has at most one live lease.',
    source: 'scenario L4; docs/guarantees.md',
  },
  {
    name: 'hold-off',
    area: 'lease',
    file: 'src/lease/acquire.ts',
    text: 'if (place === undefined || state.holding) return',
    replacement: 'if (place === undefined) return',
    rule: 'Nothing is granted during the grant freeze of a new incarnation.',
    source: 'docs/internals/leases.md',
  },
  {
    name: 'hold-ends-at-once',
    area: 'lease',
    file: 'src/replica/leadership.ts',
    text: 'nowMs - ready.since >= context.genesis.holdMs) {',
    replacement: 'nowMs - ready.since >= 0) {',
    rule: 'The grant freeze lasts for the time given in Genesis, measured on the clock of a single leader.',
    source: 'docs/internals/leases.md',
  },
];
