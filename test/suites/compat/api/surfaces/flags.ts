/** The flags that each command declares. Commands share most flags, so the scenarios use each flag on only some. */
import { Workspace } from '../harness/workspace.js';

export function observeFlags(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const help = async (...words: string[]): Promise<string> => (await workspace.succeed([...words, '--help'])).stdout;
    const facts: string[] = [];
    for (const [, command = ''] of (await help()).matchAll(/^ {2}(?!help )([a-z][\w-]*)/gm))
      for (const [, short, flag, value] of (await help(command)).matchAll(/^ {2}(?:(-\w), )?(--[\w-]+)( <)?/gm))
        for (const name of [short, flag].filter((each) => each !== undefined))
          facts.push(`${command} declares ${name} ${value === undefined ? 'without' : 'with'} a value`);
    // Help shows one spelling of a duration or a size. The completion script has them all.
    const completion = await workspace.succeed(['completion', 'fish']);
    for (const [, command, flag, value] of completion.stdout.matchAll(/_in ([\w-]+)' -l ([\w-]+)( -r)?$/gm))
      facts.push(`${command} declares --${flag} ${value === undefined ? 'without' : 'with'} a value`);
    return [...new Set(facts)];
  });
}
