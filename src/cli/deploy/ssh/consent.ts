/** Shows the plan of a run, and asks the operator's questions. */
import type { Io } from '../../io.js';
import { printable } from '../../output/printable.js';
import type { Caller } from '../caller.js';
import { laterCommandLine, withLines } from '../steps/shell.js';
import type { Action, Step } from '../steps/step.js';
import { describeAction } from './perform.js';

/** Lists the steps, and marks the actions that an earlier attempt has done. */
export function planOf(steps: readonly Step[], done: readonly Action[], caller: Caller): string {
  const lineOf = (action: Action): string => {
    const text = action.type === 'later run' ? laterCommandLine(caller, action.request) : describeAction(action);
    return printable(done.includes(action) ? `${text} (done)` : text);
  };
  const paragraphs = steps.map((step, at) => {
    if (step.type === 'actions') return withLines(`${at + 1}. ${step.title}:`, step.actions.map(lineOf));
    return `${at + 1}. ${step.type === 'chore' ? 'For you' : 'Note'}: ${step.title}`;
  });
  return ['The plan:', ...paragraphs].join('\n');
}

/** Only "y" or "yes" agrees. Without a terminal, nobody can. */
export async function confirms(io: Io, question: string): Promise<boolean> {
  const answer = await io.ask?.(`${question} [y/N] `);
  return /^y(es)?$/i.test(answer?.trim() ?? '');
}
