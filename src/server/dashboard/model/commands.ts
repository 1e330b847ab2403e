/** The commands that the page shows for copying. */
import { shellWord } from '../../../base/shell-word.js';
import { utcMinute } from './local-time.js';

function command(name: string, flags: readonly string[], operands: readonly string[]): string {
  // A domain may start with a hyphen.
  const separator = operands.some((operand) => operand.startsWith('-')) ? ['--'] : [];
  return ['fencepost', name, ...flags, ...separator, ...operands].map(shellWord).join(' ');
}

/** Returns the command that ends a lease. */
export function forceReleaseCommand({ domain, token }: { readonly domain: string; readonly token: string }): string {
  return command('force-release', ['--note', 'REASON'], [domain, token]);
}

/** Returns the command that lists a domain's tenures, or those of the minute from `at`. */
export function historyCommand(domain: string, at: number | undefined): string {
  return command('history', at === undefined ? [] : ['--at', utcMinute(at)], [domain]);
}
