import type { Mutant } from './mutant.js';

/** Mutants of the leader's lease clock and the calls that a leader serves. */
export const LEASE_MUTANTS: readonly Mutant[] = [
  // Forwarded calls and commands from another term.
  {
    name: 'call-for-another-leadership-served',
    area: 'lease',
    file: 'src/core/replica/routing/route.ts',
    text: 'if (context.leadership?.term !== term) complete(',
    replacement: 'if (context.leadership === undefined) complete(',
    rule: 'A call forwarded in one term is not served in another, where it could take effect after its response.',
    source: 'docs/internals/expiry.md',
  },
  {
    name: 'expire-of-another-term',
    area: 'lease',
    file: 'src/core/lease/release.ts',
    text: `CommandOf<'expire'>, term: number, effects: ApplyEffects): void {
  if (command.term !== term) return;`,
    replacement: `CommandOf<'expire'>, term: number, effects: ApplyEffects): void {
  if (term < 0) return;`,
    rule: 'An Expire has no effect if it is logged in a different term than it was proposed in.',
    source: 'scenario L1',
  },
  // Renewals.
  {
    name: 'renewal-without-round',
    area: 'lease',
    file: 'src/core/replica/expiry/renewal.ts',
    text: 'afterRound(context, leadership, settled);',
    replacement: 'settled();',
    rule: 'A renewal is acknowledged only after a ReadIndex round.',
    source: 'scenario RD2; docs/internals/expiry.md',
  },
  {
    name: 'round-under-way-joined',
    area: 'lease',
    file: 'src/core/raft/read-index.ts',
    text: "emit(raft, { type: 'pendingRound', round: role.rounds.issued + 1 });",
    replacement:
      "emit(raft, { type: 'pendingRound', round: Math.max(role.rounds.issued, role.rounds.confirmed + 1) });",
    rule: 'The ReadIndex round that confirms a request starts after the request arrived.',
    source: 'scenario RD2; scenario RD3',
  },
  {
    name: 'round-taken-as-confirmed',
    area: 'lease',
    file: 'src/core/raft/read-index.ts',
    text: 'voter === raft.key ? rounds.issued : (leader.peers.get(voter)?.round ?? 0),',
    replacement: 'leader.peers.has(voter) || voter === raft.key ? rounds.issued : 0,',
    rule: 'A ReadIndex round needs responses from a quorum.',
    source: 'Raft thesis §6.4',
  },
  {
    name: 'renewal-does-not-move-the-clock',
    area: 'lease',
    file: 'src/core/replica/expiry/renewal.ts',
    text: `  renewTimer(timer, arrivedAt);
`,
    replacement: `  if (arrivedAt < 0) renewTimer(timer, arrivedAt);
`,
    rule: 'A renewal restarts the TTL from the time of its arrival.',
    source: 'docs/internals/expiry.md',
    quick: true,
  },
  {
    name: 'repeated-grant-is-no-renewal',
    area: 'lease',
    file: 'src/core/replica/expiry/renewal.ts',
    text: `    renewOne(context, leadership, timer, arrivedAt, () => {
      unlessExpiring(leadership, [lease], resume);
    });
  }
}`,
    replacement: `    if (arrivedAt < 0) {
      renewOne(context, leadership, timer, arrivedAt, resume);
    }
    unlessExpiring(leadership, [lease], resume);
  }
}`,
    rule: 'A repeated Acquire follows all the rules of a renewal.',
    source: 'docs/internals/expiry.md',
  },
  {
    name: 'repeated-grant-without-void',
    area: 'lease',
    file: 'src/core/replica/expiry/renewal.ts',
    text: `    renewOne(context, leadership, timer, arrivedAt, () => {
      unlessExpiring(leadership, [lease], resume);
    });
  }
}`,
    replacement: `    if (timer.expiring === undefined) renewTimer(timer, arrivedAt);
    unlessExpiring(leadership, [lease], resume);
  }
}`,
    rule: 'A repeated Acquire of a checkpointed lease is acknowledged only after its ClearCheckpoint.',
    source: 'scenario L6; docs/internals/expiry.md',
  },
  {
    name: 'repeated-grant-without-round',
    area: 'lease',
    file: 'src/core/replica/leader/dispatch.ts',
    text: '  afterRound(context, leadership, () => {\n    if (!request.done && !deferForEndWait(context, leadership, request))\n      respondGranted(context, leadership, request, known.lease);\n  });',
    replacement: '  respondGranted(context, leadership, request, known.lease);',
    rule: 'The retry of a granted acquire is acknowledged only after a ReadIndex round.',
    source: 'docs/internals/expiry.md',
  },
  {
    name: 'recorded-grant-answered',
    area: 'lease',
    file: 'src/core/replica/leader/respond.ts',
    text: 'if (now?.token === lease.token) {',
    replacement: 'if (now?.token === lease.token || lease.token > 0) {',
    also: [
      {
        file: 'src/core/replica/leader/respond.ts',
        text: "respondToAcquire(context, request, { type: 'granted', lease: grantView(context.lease, now) });",
        replacement:
          "respondToAcquire(context, request, { type: 'granted', lease: grantView(context.lease, now ?? lease) });",
      },
    ],
    rule: 'A grant response reflects the state at the time that it is sent.',
    source: 'docs/internals/leases.md',
  },
  // Expire.
  {
    name: 'expiring-state-off',
    area: 'lease',
    file: 'src/core/replica/expiry/propose-due.ts',
    text: 'else timer.expiring = [];',
    replacement: 'else enqueue(clock, timer, context.time.nowMs + RETRY_MS);',
    rule: 'While an Expire is in flight, calls for that lease wait for its outcome.',
    source: 'scenario L2',
  },
  {
    name: 'expire-of-another-token',
    area: 'lease',
    file: 'src/core/lease/release.ts',
    // The version check alone would protect most successors, so this mutant removes it too.
    text: 'const lease = liveLease(state, key);\n    if (lease?.version !== key.version) continue;',
    replacement: 'const lease = state.leases.get(key.domain);\n    if (lease === undefined) continue;',
    rule: 'An Expire ends only the lease that it names, never a later lease of the domain.',
    source: 'scenario L1; docs/internals/expiry.md',
  },
  {
    name: 'expire-of-another-version',
    area: 'lease',
    file: 'src/core/lease/release.ts',
    text: 'if (lease?.version !== key.version) continue;',
    replacement: 'if (lease === undefined) continue;',
    rule: 'An Expire is ignored if a Checkpoint or ClearCheckpoint of the lease was applied after it was decided.',
    source: 'docs/internals/expiry.md',
  },
  {
    name: 'waiters-of-an-ended-lease-dropped',
    area: 'lease',
    file: 'src/core/replica/expiry/clock.ts',
    text: '  const { expiring = [], awaitingClear, lifeline } = timer;',
    replacement: `  const { awaitingClear, lifeline } = timer;
  const expiring: (() => void)[] = [];`,
    rule: 'Calls that wait for the outcome of an Expire get a response when the lease ends.',
    source: 'scenario L2',
  },
  // Checkpoint and ClearCheckpoint.
  {
    name: 'flag-set-at-apply',
    area: 'lease',
    file: 'src/core/replica/expiry/renewal.ts',
    text: `  if (timer.checkpointIndex > context.applied) return true;
`,
    replacement: '',
    rule: 'A lease counts as checkpointed as soon as its Checkpoint is proposed.',
    source: 'scenario L6; docs/internals/expiry.md',
  },
  {
    name: 'checkpoint-not-voided',
    area: 'lease',
    file: 'src/core/replica/expiry/renewal.ts',
    text: 'return lease?.token === timer.token && lease.checkpointLeftMs !== undefined;',
    replacement: 'return lease?.token === timer.token && lease.token === 0;',
    rule: 'A renewal of a checkpointed lease is acknowledged only after a ClearCheckpoint.',
    source: 'scenario L6; docs/internals/expiry.md',
  },
  {
    name: 'only-the-writer-voids',
    area: 'lease',
    file: 'src/core/replica/expiry/renewal.ts',
    text: 'lease.checkpointLeftMs !== undefined;',
    replacement: 'lease.checkpointLeftMs !== undefined && timer.checkpointIndex > 0;',
    rule: 'A renewal also clears a Checkpoint that an earlier leader wrote.',
    source: 'scenario L6; docs/internals/expiry.md',
  },
  {
    name: 'answered-when-void-is-appended',
    area: 'lease',
    file: 'src/core/replica/expiry/renewal.ts',
    text: "{ type: 'clearCheckpoint', leases }, { resume });",
    replacement: `{ type: 'clearCheckpoint', leases });
    if (index !== undefined) resume();`,
    rule: 'A renewal of a checkpointed lease waits until its ClearCheckpoint is applied, not just appended.',
    source: 'scenario L6; docs/internals/expiry.md',
  },
  {
    name: 'checkpoint-not-read',
    area: 'lease',
    file: 'src/core/replica/expiry/clock.ts',
    text: `  if (deadline !== undefined) return deadline - from;
  return checkpointLeftMs ?? leaderTtl(ttlMs);`,
    replacement: '  return Math.max(leaderTtl(ttlMs), (deadline ?? 0) - from, checkpointLeftMs ?? 0);',
    rule: 'A new leader gives a lease only its checkpointed TTL, so leader changes cannot keep it alive forever.',
    source: 'scenario L5; docs/guarantees.md',
  },
  // The leader's lease clock.
  {
    name: 'served-before-the-noop',
    area: 'lease',
    file: 'src/core/replica/leader/dispatch.ts',
    text: `if (leadership.ready === undefined) leadership.waiting.push(request);
  else start(context, leadership, request);`,
    replacement: 'start(context, leadership, request);',
    // The waits for the access rules and for the first Advance would still hold back the calls.
    also: [
      {
        file: 'src/core/replica/leader/dispatch.ts',
        text: 'if (!rulesAreSettled(leadership.access))',
        replacement: 'if (leadership.ready !== undefined && !rulesAreSettled(leadership.access))',
      },
      {
        file: 'src/core/replica/leader/propose.ts',
        text: 'if (grantsBlocked(leadership.revisions)) return {',
        replacement: 'if (leadership.ready !== undefined && grantsBlocked(leadership.revisions)) return {',
      },
    ],
    rule: 'A leader serves no call before its own no-op is applied.',
    source: 'scenario RD1',
  },
  {
    name: 'clock-before-the-noop',
    area: 'lease',
    file: 'src/core/replica/leadership.ts',
    text: "    log(context, 'info', 'elected leader', { term });\n",
    replacement: '    becomeReady(context, context.leadership);\n',
    also: [
      {
        file: 'src/core/replica/apply.ts',
        text: '  else if (entry.term === leadership.term) {\n',
        replacement: '  else if (entry.term < 0) {\n',
      },
    ],
    rule: 'A new leader starts its lease timers and serves calls only after its no-op is applied.',
    source: 'scenario RD1; docs/internals/expiry.md',
  },
  {
    // See also etcd#12291.
    name: 'wall-clock-deadline',
    area: 'lease',
    file: 'src/core/replica/leadership.ts',
    text: `  inheritTimers(context, leadership);
`,
    replacement: `  inheritTimers(context, leadership);
  (leadership.expiry.clock as { unixMs?: number }).unixMs = context.time.unixMs;
`,
    also: [
      {
        file: 'src/core/replica/expiry/clock.ts',
        text: 'return startTimer(clock, lease, inherited.from, inheritedTtl(inherited, lease));',
        replacement: `const { unixMs } = clock as { unixMs?: number };
    const leftMs = lease.grantedAtUnixMs + leaderTtl(lease.ttlMs) - (unixMs ?? 0);
    return startTimer(clock, lease, inherited.from, lease.checkpointLeftMs === undefined ? Math.max(0, leftMs) : inheritedTtl(inherited, lease));`,
      },
    ],
    rule: 'A new leader never uses the wall clock to shorten a lease.',
    source: 'scenario L7',
  },
  {
    name: 'lease-clock-kept-across-terms',
    area: 'lease',
    file: 'src/core/replica/leadership.ts',
    text: '  if (leadership !== undefined && (!leads || leadership.term !== term)) {\n    context.leadership = undefined;\n',
    replacement:
      '  const kept = context as { clock?: Leadership["expiry"]["clock"] };\n  if (leadership !== undefined && (!leads || leadership.term !== term)) {\n    kept.clock = leadership.expiry.clock;\n    context.leadership = undefined;\n',
    also: [
      {
        file: 'src/core/replica/leadership.ts',
        text: 'expiry: expiry.createLeaderState(),',
        replacement: 'expiry: { ...expiry.createLeaderState(), ...(kept.clock && { clock: kept.clock }) },',
      },
      {
        file: 'src/core/replica/leadership.ts',
        text: `  inheritTimers(context, leadership);
`,
        replacement: `  for (const [domain, { token }] of leadership.expiry.clock.timers) {
    if (context.lease.leases.get(domain)?.token !== token) leadership.expiry.clock.timers.delete(domain);
  }
  inheritTimers(context, leadership);
`,
      },
    ],
    rule: 'A leader discards its lease timers when it steps down.',
    source: 'scenario L1; docs/internals/expiry.md',
  },
  {
    name: 'granted-lease-not-timed',
    area: 'lease',
    file: 'src/core/replica/expiry/tracking.ts',
    text: 'for (const lease of applied.granted) startTimer(expiry.clock, lease, from, leaderTtl(lease.ttlMs));',
    replacement:
      'for (const lease of applied.granted) startTimer(expiry.clock, lease, from, leaderTtl(lease.ttlMs) * 1e6);',
    rule: 'A lease that is not renewed expires within the takeover bound.',
    source: 'docs/guarantees.md',
  },
  // Calls.
  {
    name: 'read-without-round',
    area: 'lease',
    file: 'src/core/replica/leader/dispatch.ts',
    text: `  afterRound(context, leadership, () => {
    runOrDeferRead(context.reads, request.arrivedAt, task);
  });`,
    replacement: `  if (request.call.type === 'get') runOrDeferRead(context.reads, request.arrivedAt, task);
  else afterRound(context, leadership, () => runOrDeferRead(context.reads, request.arrivedAt, task));`,
    rule: 'A linearizable read waits for a ReadIndex round.',
    source: 'Raft thesis §6.4; scenario RD2',
  },
  {
    name: 'handed-back-as-not-done',
    area: 'lease',
    file: 'src/core/replica/leader/dispatch.ts',
    text: "const outcome = request.proposed ? 'unknown' : 'not-done';",
    replacement: "const outcome = 'not-done';",
    rule: 'A deposed leader reports an unknown outcome for a call whose entry may be in a log.',
    source: 'docs/internals/raft.md',
  },
  {
    name: 'earlier-attempt-forgotten',
    area: 'lease',
    file: 'src/core/replica/routing/route.ts',
    text: "if (outcome === 'unknown') clientRequest.attempted = true;",
    replacement: 'if (outcome === undefined) clientRequest.attempted = true;',
    rule: 'If an earlier attempt had an unknown outcome, so does the call, even if its last attempt was rejected.',
    source: 'docs/errors.md',
  },
  {
    name: 'call-lost-with-the-leadership',
    area: 'lease',
    file: 'src/core/replica/leadership.ts',
    text: `    returnRequests(context, leadership);
`,
    replacement: `    if (term < 0) returnRequests(context, leadership);
`,
    rule: 'A leader that steps down returns its open calls to the nodes that received them.',
    source: 'scenario E9; docs/internals/raft.md',
  },
];
