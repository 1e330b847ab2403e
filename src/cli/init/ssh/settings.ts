import type { Input } from '../../arguments/input.js';
import type { Flag } from '../steps/step.js';

export interface SshSettings {
  /** Undefined leaves the choice to the user's configuration of ssh. */
  readonly user: string | undefined;
  /** Whether the operator has agreed beforehand to the stops of the plan. */
  readonly agreed: boolean;
}

/** Returns undefined without `--ssh`. */
export function readSshSettings(input: Input): SshSettings | undefined {
  const user = input.text('ssh-user');
  if (user !== undefined && !/^\w[\w.@-]*$/.test(user))
    input.addProblem(`--ssh-user must be a user's name of letters, digits and ._@-, not ${JSON.stringify(user)}`);
  if (input.has('ssh')) return { user, agreed: input.has('yes') };
  for (const flag of ['ssh-user', 'yes'])
    if (input.has(flag)) input.addProblem(`--${flag} applies only to --ssh: add --ssh`);
  return undefined;
}

/** Returns the flags with which a later command reaches the hosts in the same way. */
export function sshFlags({ user }: SshSettings): Flag[] {
  return user === undefined ? [['ssh']] : [['ssh'], ['ssh-user', user]];
}
