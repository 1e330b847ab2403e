/** The flags that each command declares. Commands share most flags, so the scenarios use each flag on only some. */
import { Workspace } from '../harness/workspace.js';

export function observeFlags(root: string): Promise<string[]> {
  return Workspace.use(root, async (workspace) => {
    const help = async (...words: string[]): Promise<string> => {
      const run = workspace.start([...words, '--help']);
      if ((await run.untilExit()) !== 0) throw new Error(`fencepost ${run.words.join(' ')} failed\n${run.stderr}`);
      return run.stdout;
    };
    const facts: string[] = [];
    for (const [, command = ''] of (await help()).matchAll(/^ {2}(?!help )([a-z][\w-]*)/gm))
      for (const [, short, flag, value] of (await help(command)).matchAll(/^ {2}(?:(-\w), )?(--[\w-]+)( <)?/gm))
        for (const name of [short, flag].filter((each) => each !== undefined))
          facts.push(`${command} declares ${name} ${value === undefined ? 'without' : 'with'} a value`);
    return facts;
  });
}
