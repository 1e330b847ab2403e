/** Checks the responses that a process sends in one step. */
import type { Effect } from '../../../src/replica/types.js';
import { checkAuthority, type Grounds } from './authority.js';
import type { Calls } from './calls.js';
import { checkContents } from './contents.js';
import type { LeaseModel } from './lease-model.js';

type Answer = Extract<Effect, { readonly type: 'answer' | 'forwardResult' }>;

/** Checks each response against the state at its revision, the open calls, and the rules in `authority.ts`. */
export class Answers {
  readonly #calls: Calls;
  readonly #fail: (text: string) => void;
  /** The current step's responses, by the log index of the state that they describe. Failures are under -1. */
  #answers = new Map<number, Answer[]>();

  constructor(calls: Calls, fail: (text: string) => void) {
    this.#calls = calls;
    this.#fail = fail;
  }

  /** Starts a step and collects the responses in its `effects`. */
  begin(effects: readonly Effect[], { base, start }: LeaseModel): void {
    if (this.#answers.size > 0) this.#answers.clear();
    for (const effect of effects) {
      if (effect.type !== 'answer' && effect.type !== 'forwardResult') continue;
      const { result } = effect;
      const index = result.type === 'answer' ? result.revision - base + start : -1;
      const known = this.#answers.get(index);
      if (known === undefined) this.#answers.set(index, [effect]);
      else known.push(effect);
    }
  }

  /** Checks the contents of the responses that describe the state that the model has just reached. */
  checkContents(leases: LeaseModel): void {
    const answers = this.#answers.get(leases.index);
    if (answers === undefined) return;
    for (const effect of answers) {
      const { result } = effect;
      const [call] = this.#calls.find(effect.type === 'answer' ? '' : effect.to, effect.id);
      if (call === undefined || result.type !== 'answer' || call.passed === result) continue;
      checkContents(leases, call.call, result.answer, this.#fail);
    }
  }

  /** Checks that each of the step's responses may be sent, and ends its call. */
  leave(grounds: Grounds): void {
    for (const answers of this.#answers.values()) for (const answer of answers) this.#judge(grounds, answer);
  }

  /** A response must belong to an open call, be the only response to that call, and be justified. */
  #judge(grounds: Grounds, effect: Answer): void {
    const from = effect.type === 'answer' ? '' : effect.to;
    const call = this.#calls.find(from, effect.id).find((each) => !each.answered);
    const { result } = effect;
    if (call === undefined) {
      this.#fail(`responds to call ${effect.id} from ${from === '' ? 'a client' : from}, which is not open`);
      return;
    }
    if (effect.type === 'answer' && call.passed !== undefined) {
      const { passed } = call;
      const weaker =
        passed.type === 'failure' && result.type === 'failure' && passed.failure.reason === result.failure.reason;
      // The node took the call back in the step in which it forwarded it, before it learned that there was no room.
      const takenBack = call.doubtful && result.type === 'failure' && result.failure.outcome === 'unknown';
      if (passed !== result && !weaker && !takenBack)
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
      checkAuthority(grounds, call, result);
    }
    call.answered = true;
    this.#calls.end(call);
  }
}
