/*
 * A Spin model of grant, renewal, checkpoint, expiry, leader change, crash, pause, a second bootstrap and a rollback. It has three
 * members, two clients and one domain. test/suites/model/README.md says what is left out and why that is sound.
 *
 * The model is one process, and each of its alternatives is one step of one participant. No step is forced: a paused
 * member takes no step, and a lost message is a step that is never taken. Timers count down, so time is unbounded.
 * Terms and log lengths are bounded.
 *
 * VOID is the ClearCheckpoint command, END_FREEZE ends the grant freeze, and a "round" is a ReadIndex round.
 */
#ifndef TTL
#define TTL 2
#endif
#ifndef TERMS
#define TERMS 3
#endif
#ifndef LOG
#define LOG 6
#endif
/* The search for a rollback needs a long log, and leaves out renewals and checkpoints to stay small. */
#ifdef ROLL_BACK
#define RENEWALS false
#else
#define RENEWALS true
#endif
#define MEMBERS 3
#define CLIENTS 2

/* These are never set. A failing assertion prints one of the names. Each comment describes the violation. */
bool NoOverlap;     /* 1: two clients act as holders at the same time */
bool NoEarlyExpiry; /* 2: a lease expires before its holder's safe deadline */
bool NoDeadRenewal; /* 3: a renewal is acknowledged for a lease that another leader has ended */
bool TokensRise;    /* 4: a token is not higher than all earlier tokens, including those of earlier incarnations */
bool OneLease;      /* 5: the domain has two live leases at one log position */
bool Durable;       /* 6: a leader lacks a committed entry */
bool OneLeader;     /* 7: two members lead in the same term */
bool Reached;       /* Not an invariant: the event REACH has happened (see model.full.system.test.ts). */

/* -DONLY=n checks only property n. That shows a violation which an earlier one would hide. */
#ifndef ONLY
#define ONLY 0
#endif
#define broken(number, claim) if :: ONLY == 0 || ONLY == number -> assert(claim) :: else fi

/* A log entry is packed into one number. tok is the index of the grant; in an Acquire it is the client + 1. */
#define NOOP 1
#define ACQUIRE 2
#define CHECKPOINT 3 /* arg: remaining time */
#define VOID 4
#define EXPIRE 5 /* arg: version; from: the proposer's term */
#define END_FREEZE 6
#define ADVANCE 7 /* arg: the clock of a majority, in tens of revisions */
#define entry(kind, term, tok, arg, from) ((kind) | ((term) << 3) | ((tok) << 5) | ((arg) << 9) | ((from) << 12))
#define kindOf(e) ((e) & 7)
#define termOf(e) (((e) >> 3) & 3)
#define tokOf(e) (((e) >> 5) & 15)
#define argOf(e) (((e) >> 9) & 7)
#define fromOf(e) (((e) >> 12) & 3)

/* The durable state of each member. The term also stands for the vote. Log index i is stored at offset i - 1. */
byte term[MEMBERS];
byte length[MEMBERS];
short logs[18];
#if MEMBERS * LOG > 18
#error "logs is too short"
#endif

/* The leader's state (src/core/replica/leadership.ts). It is all zero while the member does not lead. */
bool leads[MEMBERS];
bool ready[MEMBERS];   /* the leader's own no-op is applied */
byte first[MEMBERS];   /* offset of that no-op */
byte applied[MEMBERS]; /* highest applied index */
byte owner[MEMBERS];   /* applied state: holder + 1, or 0 if the domain is free */
byte token[MEMBERS];   /* applied state: index of the grant */
byte version[MEMBERS]; /* applied state: number of Checkpoints and ClearCheckpoints of this lease */
byte noted[MEMBERS];   /* applied state: checkpointed remaining time + 1, or 0 for no checkpoint */
bool closed[MEMBERS];  /* applied state: grants are frozen until EndFreeze */
byte left[MEMBERS];    /* lease timer: time until expiry; while closed, time until the freeze ends */
byte decided[MEMBERS]; /* index of the leader's latest Checkpoint (src/core/replica/expiry/clock.ts, checkpointIndex) */
byte open[MEMBERS];    /* index of the leader's pending Expire or EndFreeze */
byte round[MEMBERS];   /* ReadIndex round: 0 none, 1 sent, 2 a majority has replied and the replies are in flight */

/* Clients. A call arrives as soon as it is sent, which is the worst case: a delay only shortens the holder's time. */
byte called[CLIENTS]; /* the called member + 1, or 0 */
byte age[CLIENTS];    /* time since the call was sent */
byte waits[CLIENTS];  /* the round that the call waits for: 0 none, 1 the next, 2 the one in flight */
byte needs[CLIENTS];  /* index of the entry that the call waits for */
byte safe[CLIENTS];   /* time until the safe deadline; the client acts as holder while this is above 0 */
byte holds[CLIENTS];  /* index of the client's grant, or 0 for a grant of an earlier incarnation */

/* Ghost state that no participant sees: the committed log, as far as any leader has applied it. */
byte committed;
byte liveOwner;
byte liveToken;
byte issued; /* highest token of all incarnations */
byte base;   /* token = base + index */
bool formedAgain;
bool begun;  /* a client has called; until then the clients are symmetric */
short stray; /* a proposed Expire, which any later leader may append again */

#ifdef ROLL_BACK
/* Revisions before the rollback stay below ERASED. After it, the clock of a majority is above ERASED. */
#define ERASED 29
bool rolledBack;
byte skipped[MEMBERS];  /* applied state: the revisions that Advances have skipped */
bool advanced[MEMBERS]; /* the leader has appended its first Advance */
#define revision(n) (base + applied[n] + skipped[n])
#else
#define rolledBack 0
#define revision(n) (base + applied[n])
#endif

#ifdef TRANSFERS
/* Ghost state: what is left of the committed checkpoints + 1, or 0. No member applies an entry before it is committed. */
byte counted;
#endif

#ifdef CLOCK_KEPT
byte keptToken[MEMBERS];
byte keptLeft[MEMBERS];
#endif

hidden byte i;
hidden byte to;
hidden short e;
hidden byte effect;

#define at(n, place) logs[(n) * LOG + (place)]
#define has(v, n, place) (length[v] > (place) && at(v, place) == at(n, place))
#define full(n) (length[n] == LOG)
#define lastTerm(n) (length[n] == 0 -> 0 : termOf(at(n, length[n] - 1)))
#define append(n, x) at(n, length[n]) = x; length[n]++
#define down(timer) timer = (timer > 0 -> timer - 1 : 0)

#ifdef REACH
#define reached(event) if :: REACH == event -> assert(Reached) :: else fi
#else
#define reached(event) skip
#endif

/*
 * A lease counts as checkpointed as soon as a Checkpoint is proposed, and regardless of which leader wrote it
 * (src/core/replica/expiry/renewal.ts, isCheckpointed).
 */
#if defined(NO_VOID)
#define flagged(n) false
#elif defined(FLAG_AT_APPLY)
#define flagged(n) (noted[n] != 0)
#elif defined(ONLY_WRITER_VOIDS)
#define flagged(n) (decided[n] > applied[n] || noted[n] != 0 && decided[n] != 0)
#else
#define flagged(n) (decided[n] > applied[n] || noted[n] != 0)
#endif

/* While an Expire is pending, no call about the lease gets a response. */
#ifdef EXPIRING_RENEWED
#define expiring(n) false
#else
#define expiring(n) (open[n] != 0)
#endif

inline endCall(c) {
  called[c] = 0; age[c] = 0; waits[c] = 0; needs[c] = 0
}

/* A leader that steps down discards its calls, rounds and lease timer (src/core/replica/leadership.ts, syncLeadership). */
inline stopLeading(n) {
#ifdef CLOCK_KEPT
  keptToken[n] = token[n]; keptLeft[n] = left[n];
#endif
  leads[n] = 0; ready[n] = 0; first[n] = 0; applied[n] = 0; owner[n] = 0; token[n] = 0; version[n] = 0;
  noted[n] = 0; closed[n] = 0; left[n] = 0; decided[n] = 0; open[n] = 0; round[n] = 0;
#ifdef ROLL_BACK
  skipped[n] = 0; advanced[n] = 0;
#endif
  i = 0;
  do
  :: i < CLIENTS ->
    if
    :: called[i] == n + 1 -> endCall(i)
    :: else
    fi;
    i++
  :: else -> break
  od
}

/* Member v receives a message whose term is at least its own (src/core/raft/receive.ts). */
inline follow(v, t) {
  if
  :: leads[v] -> stopLeading(v)
  :: else
  fi;
  term[v] = t
}

/* Updates the ghost state and checks the properties when an index is applied for the first time. */
inline judge(n) {
  committed = applied[n];
#ifdef TRANSFERS
  /* src/core/replica/expiry/tracking.ts */
  if
  :: kindOf(e) == CHECKPOINT && tokOf(e) == token[n] && (counted == 0 || counted > argOf(e) + 1) -> counted = argOf(e) + 1
#ifndef DEADLINE_KEPT
  :: kindOf(e) == VOID && tokOf(e) == token[n] -> counted = 0
#endif
  :: kindOf(e) == EXPIRE && effect -> counted = 0
  :: else
  fi;
#endif
  if
  :: effect && kindOf(e) == ACQUIRE ->
    if
    :: liveOwner != 0 -> broken(5, OneLease)
    :: else
    fi;
    if
    :: revision(n) <= issued -> broken(4, TokensRise)
#ifdef ROLL_BACK
    /* The arg of an Acquire says that it was appended after the rollback. */
    :: argOf(e) && revision(n) <= ERASED -> broken(4, TokensRise)
    :: argOf(e) && revision(n) > ERASED && revision(n) > issued -> reached(8)
#endif
    :: else
    fi;
    if
    :: formedAgain -> reached(7)
    :: !formedAgain && issued != 0 -> reached(3)
    :: else
    fi;
    issued = revision(n); liveOwner = owner[n]; liveToken = token[n]
  :: effect && kindOf(e) == EXPIRE ->
    if
    :: safe[owner[n] - 1] > 0 && holds[owner[n] - 1] == token[n] -> broken(2, NoEarlyExpiry)
    :: else
    fi;
    liveOwner = 0; liveToken = 0
  :: else
  fi
}

inline renewClock(n, c) {
  if
  :: left[n] < TTL - age[c] -> left[n] = TTL - age[c]
  :: else
  fi
}

/*
 * Appends a ClearCheckpoint after the call has arrived. The response waits until that entry is applied
 * (src/core/replica/expiry/renewal.ts, renewOne).
 */
inline voidIfFlagged(n, c) {
  if
  :: flagged(n) && full(n) -> endCall(c)
  :: flagged(n) && !full(n) ->
    append(n, entry(VOID, term[n], token[n], 0, 0));
#ifndef VOID_NOT_AWAITED
    needs[c] = length[n]
#endif
  :: else
  fi
}

/* Continues the call of client c if it waited for the entry just applied (src/core/replica/apply.ts, afterApply). */
inline settleCall(n, c) {
  if
  :: called[c] == n + 1 && needs[c] == applied[n] ->
    needs[c] = 0;
    if
    :: kindOf(e) == VOID && owner[n] == c + 1 -> reached(2)
    :: kindOf(e) == ACQUIRE && owner[n] != c + 1 -> endCall(c)
    :: kindOf(e) == ACQUIRE && owner[n] == c + 1 && effect -> left[n] = TTL - age[c]
    /* The request id is known, so the response comes from the current state and counts as a renewal. */
    :: kindOf(e) == ACQUIRE && owner[n] == c + 1 && !effect && open[n] == 0 -> renewClock(n, c); voidIfFlagged(n, c)
    :: kindOf(e) == ACQUIRE && owner[n] == c + 1 && !effect && open[n] != 0 -> endCall(c)
    :: else
    fi
  :: else
  fi
}

/* Expire is a compare-and-set on term and version (src/core/lease/release.ts). */
#ifdef EXPIRE_OF_ANY_TERM
#define ofItsTerm(e) true
#else
#define ofItsTerm(e) (fromOf(e) == termOf(e))
#endif
#ifdef EXPIRE_OF_ANY_VERSION
#define unchanged(n, e) true
#else
#define unchanged(n, e) (argOf(e) == version[n])
#endif

/* Applies the entry at index applied + 1 (src/core/lease/apply.ts), then continues the calls that wait for it. */
inline applyNext(n) {
  e = at(n, applied[n]);
  applied[n]++;
  effect = 0;
  if
  :: kindOf(e) == ACQUIRE && owner[n] == 0 && !closed[n] ->
    owner[n] = tokOf(e); token[n] = applied[n]; left[n] = TTL; effect = 1
  :: kindOf(e) == CHECKPOINT && owner[n] != 0 && tokOf(e) == token[n] ->
    noted[n] = argOf(e) + 1; version[n] = (version[n] + 1) & 7
  :: kindOf(e) == VOID && owner[n] != 0 && tokOf(e) == token[n] ->
    noted[n] = 0; version[n] = (version[n] + 1) & 7
  :: kindOf(e) == EXPIRE && owner[n] != 0 && tokOf(e) == token[n] ->
    if
    :: !ofItsTerm(e) -> reached(5)
    :: ofItsTerm(e) && !unchanged(n, e) -> reached(6)
    :: else -> effect = 1
    fi
  :: kindOf(e) == END_FREEZE && fromOf(e) == termOf(e) -> closed[n] = 0
#if defined(ADVANCE_BACKWARD)
  :: kindOf(e) == ADVANCE && 10 * argOf(e) >= applied[n] -> skipped[n] = 10 * argOf(e) - applied[n]
#elif defined(ROLL_BACK)
  :: kindOf(e) == ADVANCE && 10 * argOf(e) > revision(n) -> skipped[n] = 10 * argOf(e) - applied[n]
#endif
  :: else
  fi;
  if
  :: applied[n] > committed -> judge(n)
  :: else
  fi;
  if
  :: effect && kindOf(e) == EXPIRE ->
    owner[n] = 0; token[n] = 0; version[n] = 0; noted[n] = 0; decided[n] = 0; left[n] = 0
  :: else
  fi;
  if
  :: applied[n] == committed && (owner[n] != liveOwner || token[n] != liveToken) -> broken(6, Durable)
  :: else
  fi;
  if
  :: open[n] == applied[n] -> open[n] = 0
  :: else
  fi;
  settleCall(n, 0);
  settleCall(n, 1)
}

/*
 * The leader's no-op is applied, so the lease timer starts with the full TTL or the checkpointed time
 * (src/core/replica/leadership.ts, becomeReady).
 */
inline becomeReady(n) {
  ready[n] = 1;
  if
  :: closed[n] -> left[n] = TTL
  :: !closed[n] && owner[n] == 0 -> left[n] = 0
#ifdef CLOCK_KEPT
  :: !closed[n] && owner[n] != 0 && keptToken[n] == token[n] -> left[n] = keptLeft[n]
#endif
#ifdef TRANSFERS
  :: !closed[n] && owner[n] != 0 && applied[n] == committed && counted != 0 -> left[n] = counted - 1; reached(9)
#endif
  :: else ->
    if
    :: noted[n] == 0 -> left[n] = TTL
    :: else -> left[n] = noted[n] - 1; reached(4)
    fi
  fi
#ifdef CLOCK_KEPT
  ; keptToken[n] = 0; keptLeft[n] = 0
#endif
}

/* The next offset that a leader may commit by counting: first its own no-op, never an entry of an earlier term. */
#define countable(n) (applied[n] <= first[n] -> first[n] : applied[n])

/* The leader and one other member are a majority. */
inline commit(n) {
  to = countable(n);
  do
  :: applied[n] <= to -> applyNext(n)
  :: else -> break
  od;
  if
  :: !ready[n] -> becomeReady(n)
  :: else
  fi
}

/* The votes of n and v are one step, because a vote is durable before it is sent (src/core/raft/election.ts). */
#ifdef VOTE_FOR_ANY_LOG
#define upToDate(n, v) true
#else
#define upToDate(n, v) (lastTerm(n) > lastTerm(v) || lastTerm(n) == lastTerm(v) && length[n] >= length[v])
#endif
#define nextTerm(n, v) ((term[n] > term[v] -> term[n] : term[v]) + 1)
/* The members are symmetric before the first term, so the first leader is always 0, elected by 1. */
#define canElect(n, v, w) (!leads[n] && nextTerm(n, v) <= TERMS && !full(n) && upToDate(n, v) && (term[0] != 0 || n == 0 && v == 1))
inline elect(n, v, w) {
  to = nextTerm(n, v);
  if
  :: leads[w] && term[w] == to -> broken(7, OneLeader)
  :: else
  fi;
  if
  :: length[n] < committed -> broken(6, Durable)
  :: else
  fi;
  term[n] = to;
  follow(v, term[n]);
  leads[n] = 1;
#ifndef NO_HOLD
  closed[n] = formedAgain;
#endif
  first[n] = length[n];
  append(n, entry(NOOP, term[n], 0, 0, 0));
#ifdef SERVES_BEFORE_NO_OP
  to = (committed < first[n] -> committed : first[n]);
  do
  :: applied[n] < to -> applyNext(n)
  :: else -> break
  od;
  becomeReady(n)
#endif
}

/* Replicates the first entry at which v differs, and truncates v's log from there (src/core/raft/follower.ts). */
#define canAppend(n, v) (leads[n] && term[v] <= term[n] && !(length[v] == length[n] && has(v, n, length[n] - 1)))
inline appendTo(n, v) {
  follow(v, term[n]);
  to = 0;
  do
  :: to < length[n] && has(v, n, to) -> to++
  :: else -> break
  od;
  /* If v has all of n's log, any further entries are of an earlier term. They are truncated when n appends more. */
  if
  :: to < length[n] ->
    at(v, to) = at(n, to);
    i = to + 1;
    do
    :: i < length[v] -> at(v, i) = 0; i++
    :: else -> break
    od;
    length[v] = to + 1
  :: else
  fi
}

/* Member v replies to the round in flight, which needs no disk write (src/core/raft/read-index.ts). */
#define canConfirm(n, v) (leads[n] && round[n] == 1 && term[v] <= term[n])
inline confirm(n, v) {
  follow(v, term[n]);
  round[n] = 2
}

/* The replies arrive. Calls that waited for this round continue. Calls that arrived later start the next round. */
inline roundOver(n) {
  round[n] = 0;
  i = 0;
  do
  :: i < CLIENTS ->
    if
    :: called[i] == n + 1 && waits[i] == 2 -> waits[i] = 0
    :: called[i] == n + 1 && waits[i] == 1 -> waits[i] = 2; round[n] = 1
    :: else
    fi;
    i++
  :: else -> break
  od
}

#if defined(ROLL_BACK) && !defined(GRANTS_BEFORE_ADVANCE)
#define mayGrant(n) advanced[n]
#else
#define mayGrant(n) true
#endif

/* An Acquire or a renewal. Renew and a repeated Acquire behave alike. By symmetry, client 0 calls first. */
#define canCall(n, c) (ready[n] && called[c] == 0 && (begun || c == 0) && !closed[n] && (owner[n] == 0 && !full(n) && mayGrant(n) || RENEWALS && owner[n] == c + 1 && !expiring(n)))
inline call(n, c) {
  begun = 1;
  called[c] = n + 1;
  if
  :: owner[n] == 0 -> append(n, entry(ACQUIRE, term[n], c + 1, rolledBack, 0)); needs[c] = length[n]
  :: else ->
    renewClock(n, c);
#if defined(NO_ROUND)
    skip;
#elif defined(ROUND_UNDER_WAY_COUNTS)
    waits[c] = 2;
    if
    :: round[n] == 0 -> round[n] = 1
    :: else
    fi;
#else
    if
    :: round[n] != 0 -> waits[c] = 1
    :: else -> waits[c] = 2; round[n] = 1
    fi;
#endif
    voidIfFlagged(n, c)
  fi
}

/* The final check, then the response "live". It arrives at once, because a delay only shortens the holder's time. */
#define canAnswer(c) (called[c] != 0 && waits[c] == 0 && needs[c] == 0 && !expiring(called[c] - 1))
inline answer(c) {
  to = called[c] - 1;
  if
  :: owner[to] == c + 1 ->
    if
    :: liveOwner != owner[to] || liveToken != token[to] -> broken(3, NoDeadRenewal)
    :: else
    fi;
#ifdef CLOCK_FROM_ANSWER
    safe[c] = TTL;
#else
    safe[c] = (safe[c] > TTL - age[c] -> safe[c] : TTL - age[c]);
#endif
    holds[c] = token[to];
    if
    :: token[to] <= first[to] -> reached(1)
    :: else
    fi;
    if
    :: safe[0] > 0 && safe[1] > 0 -> broken(1, NoOverlap)
    :: else
    fi
  :: else
  fi;
  endCall(c)
}

/* A Checkpoint is due after half the TTL. The remaining time is rounded up: the current tick counts in full. */
#ifdef CHECKPOINT_ROUNDED_DOWN
#define remaining(n) (left[n] - 1)
#else
#define remaining(n) (left[n])
#endif
#ifdef TRANSFERS
/* Before a leadership transfer, a leader may checkpoint any lease, also repeatedly (src/core/replica/expiry/before-transfer.ts). */
#define checkpointDue(n) true
#else
#define checkpointDue(n) (decided[n] <= applied[n] && noted[n] == 0 && left[n] <= TTL / 2)
#endif
#define canCheckpoint(n) (RENEWALS && ready[n] && owner[n] != 0 && open[n] == 0 && left[n] > 0 && checkpointDue(n) && !full(n))
inline checkpoint(n) {
  append(n, entry(CHECKPOINT, term[n], token[n], remaining(n), 0));
  decided[n] = length[n]
}

#define canExpire(n) (ready[n] && owner[n] != 0 && open[n] == 0 && left[n] == 0 && !full(n))
inline expire(n) {
  stray = entry(EXPIRE, term[n], token[n], version[n], term[n]);
  append(n, stray);
  open[n] = length[n]
}

/* An Expire of an earlier term reaches the log again, as a late proposal or a duplicate. */
#define canRepeat(n) (ready[n] && stray != 0 && fromOf(stray) < term[n] && tokOf(stray) == token[n] && !full(n))
inline repeat(n) {
  append(n, entry(EXPIRE, term[n], tokOf(stray), argOf(stray), fromOf(stray)));
  stray = 0
}

#define canEndFreeze(n) (ready[n] && closed[n] && open[n] == 0 && left[n] == 0 && !full(n))
inline endFreeze(n) {
  append(n, entry(END_FREEZE, term[n], 0, 0, term[n]));
  open[n] = length[n]
}

/* All clocks advance. Leaders measure TTL × 1.01 + ε and clients TTL × 0.99 − margin. Both are one TTL here. */
#ifdef TRANSFERS
#define counting (counted > 1)
#else
#define counting false
#endif
#define anyTimer (counting || left[0] + left[1] + left[2] + safe[0] + safe[1] + called[0] + called[1] > 0)
inline tickClient(c) {
  down(safe[c]);
  if
  :: safe[c] == 0 -> holds[c] = 0
  :: else
  fi;
  if
  :: called[c] != 0 ->
    age[c]++;
    if
    :: age[c] >= TTL -> endCall(c)
    :: else
    fi
  :: else
  fi
}
inline tick() {
  down(left[0]); down(left[1]); down(left[2]);
#ifdef TRANSFERS
  counted = (counted > 1 -> counted - 1 : counted);
#endif
#ifdef CLOCK_KEPT
  down(keptLeft[0]); down(keptLeft[1]); down(keptLeft[2]);
#endif
  tickClient(0);
  tickClient(1)
}

/*
 * All members are wiped and bootstrap again with a grant freeze (--hold-ms). Token order assumes that the highest
 * clock among the members is ahead of all issued tokens.
 */
inline formAgain(greatest, own) {
  to = 0;
  do
  :: to < MEMBERS -> stopLeading(to); term[to] = 0; length[to] = 0; to++
  :: else -> break
  od;
  i = 0;
  do
  :: i < MEMBERS * LOG -> logs[i] = 0; i++
  :: else -> break
  od;
  committed = 0; liveOwner = 0; liveToken = 0; stray = 0; holds[0] = 0; holds[1] = 0;
#if defined(BASE_NOT_RAISED)
  skip;
#elif defined(BASE_OF_ONE_CLOCK)
  base = own;
#else
  base = greatest;
#endif
  formedAgain = 1
}

#ifdef ROLL_BACK
/*
 * The leader appends the clock of a majority (src/core/replica/revisions/advance.ts). Before the rollback it is 10 or 20, in
 * any order, so clocks may be set back. After the rollback it is above ERASED, as the guarantee assumes.
 */
#define canAdvance(n) (ready[n] && !full(n) && (!advanced[n] || !rolledBack))
inline advance(n, clock) {
#ifdef ADVANCE_IGNORES_CLOCK
  append(n, entry(ADVANCE, term[n], 0, 0, 0));
#else
  append(n, entry(ADVANCE, term[n], 0, (rolledBack -> 3 : clock), 0));
#endif
  advanced[n] = 1
}
#define ADVANCES(n) STEP(canAdvance(n), advance(n, 1)) STEP(canAdvance(n), advance(n, 2))

/*
 * The present disks are the copies. The cluster then runs on and may issue any token up to ERASED, until the copies are
 * put back. Only that bound and the restart of all members remain of the erased future.
 */
inline rollBack() {
  stopLeading(0); stopLeading(1); stopLeading(2);
  rolledBack = 1
}
#else
#define ADVANCES(n)
#endif

/* A leader stops leading: it crashes, stalls or loses its quorum. */
#ifdef VOTE_NOT_DURABLE
#define canStop(n) (leads[n] || term[n] > lastTerm(n))
#else
#define canStop(n) leads[n]
#endif
inline stop(n) {
  stopLeading(n);
#ifdef VOTE_NOT_DURABLE
  term[n] = lastTerm(n)
#endif
}

/* A step ends with skip, so that a loop in the action exits inside the d_step. */
#define STEP(guard, action) :: d_step { guard -> action; skip }

#define MEMBER(n, v, w) \
  STEP(canElect(n, v, w), elect(n, v, w)) \
  STEP(canElect(n, w, v), elect(n, w, v)) \
  STEP(canAppend(n, v), appendTo(n, v)) \
  STEP(canAppend(n, w), appendTo(n, w)) \
  STEP(leads[n] && (has(v, n, countable(n)) || has(w, n, countable(n))) && length[n] > countable(n), commit(n)) \
  STEP(canConfirm(n, v), confirm(n, v)) \
  STEP(canConfirm(n, w), confirm(n, w)) \
  STEP(round[n] == 2, roundOver(n)) \
  STEP(canCall(n, 0), call(n, 0)) \
  STEP(canCall(n, 1), call(n, 1)) \
  STEP(canCheckpoint(n), checkpoint(n)) \
  STEP(canExpire(n), expire(n)) \
  STEP(canRepeat(n), repeat(n)) \
  STEP(canEndFreeze(n), endFreeze(n)) \
  ADVANCES(n) \
  STEP(canStop(n), stop(n))

active proctype world() {
  do
  MEMBER(0, 1, 2)
  MEMBER(1, 0, 2)
  MEMBER(2, 0, 1)
  STEP(canAnswer(0), answer(0))
  STEP(canAnswer(1), answer(1))
  /* The client abandons its call. It may call again. */
  STEP(called[0] != 0, endCall(0))
  STEP(called[1] != 0, endCall(1))
  STEP(anyTimer, tick())
#ifdef ROLL_BACK
  STEP(!rolledBack, rollBack())
#endif
#ifdef FORM_AGAIN
  STEP(begun && !formedAgain, formAgain(issued, issued))
  STEP(begun && !formedAgain, formAgain(issued, base))
#endif
  od
}
