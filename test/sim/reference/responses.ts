/** Checks the responses that a process sends in one step. */
import type { Effect } from '../../../src/replica/types.js';
import { checkAuthority, type ResponseContext } from './authority.js';
import type { Calls } from './calls.js';
import { checkContents } from './contents.js';
import type { LeaseModel } from './lease-model.js';

type ResponseEffect = Extract<Effect, { readonly type: 'answer' | 'forwardResult' }>;

/** Checks each response against the state at its revision, the open calls, and the rules in `authority.ts`. */
export class ResponseChecker {
  readonly #calls: Calls;
  readonly #fail: (text: string) => void;
  /** The current step's responses, by the revision of the state that they describe. Failures are under -1. */
  #responses = new Map<number, ResponseEffect[]>();

  constructor(calls: Calls, fail: (text: string) => void) {
    this.#calls = calls;
    this.#fail = fail;
  }

  /** Starts a step and collects the responses in its `effects`. */
  begin(effects: readonly Effect[]): void {
    if (this.#responses.size > 0) this.#responses.clear();
    for (const effect of effects) {
      if (effect.type !== 'answer' && effect.type !== 'forwardResult') continue;
      const { result } = effect;
      const revision = result.type === 'answer' ? result.revision : -1;
      const known = this.#responses.get(revision);
      if (known === undefined) this.#responses.set(revision, [effect]);
      else known.push(effect);
    }
  }

  /** Checks the contents of the responses that describe the state that the model has just reached. */
  checkContents(leases: LeaseModel): void {
    const responses = this.#responses.get(leases.revision);
    if (responses === undefined) return;
    for (const effect of responses) {
      const { result } = effect;
      const [call] = this.#calls.find(effect.type === 'answer' ? '' : effect.to, effect.id);
      if (call === undefined || result.type !== 'answer' || call.forwardResult === result) continue;
      checkContents(leases, call.call, result.answer, this.#fail);
    }
  }

  /** Checks that each of the step's responses may be sent, and ends its call. */
  checkAll(context: ResponseContext): void {
    for (const responses of this.#responses.values()) for (const answer of responses) this.#check(context, answer);
  }

  /** A response must belong to an open call, be the only response to that call, and be justified. */
  #check(context: ResponseContext, effect: ResponseEffect): void {
    const from = effect.type === 'answer' ? '' : effect.to;
    const call = this.#calls.find(from, effect.id).find((each) => !each.answered);
    const { result } = effect;
    if (call === undefined) {
      this.#fail(`responds to call ${effect.id} from ${from === '' ? 'a client' : from}, which is not open`);
      return;
    }
    if (effect.type === 'answer' && call.forwardResult !== undefined) {
      const { forwardResult } = call;
      const weaker =
        forwardResult.type === 'failure' &&
        result.type === 'failure' &&
        forwardResult.failure.reason === result.failure.reason;
      // The node took the call back in the step in which it forwarded it, before it learned that there was no room.
      const takenBack = call.mayBeBack && result.type === 'failure' && result.failure.outcome === 'unknown';
      if (forwardResult !== result && !weaker && !takenBack)
        this.#fail(`responds to call ${effect.id} differently from the leader`);
      if (call.attempted && result.type === 'failure' && result.failure.outcome === 'not-done') {
        this.#fail(`reports call ${effect.id} as not done, although an earlier attempt may have taken effect`);
      }
    } else {
      const { header } = effect.type === 'answer' ? effect : { header: undefined };
      if (header !== undefined && result.type === 'answer' && header.revision !== result.revision) {
        this.#fail(
          `responds to call ${effect.id} with header revision ${header.revision} but state at ${result.revision}`,
        );
      }
      checkAuthority(context, call, result);
    }
    call.answered = true;
    this.#calls.end(call);
  }
}
