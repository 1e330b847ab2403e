import { describe, expect, it } from 'vitest';
import { runScenario, WORLDS } from './run.js';

const HEADER = '# Source: none. Breaks: nothing.\n# Fails when: never.\n';

function run(text: string, kind = 'raft'): ReturnType<typeof runScenario> {
  const world = WORLDS[kind];
  if (world === undefined) throw new Error(`no world ${kind}`);
  return runScenario(
    text,
    world((message) => message),
  );
}

describe('a scenario file', () => {
  it('fails without a claim', () => {
    expect(run(`${HEADER}nodes {A,B,C}\n`).failures).toEqual(['the scenario has no expect line']);
  });

  it('fails without its header', () => {
    const { failures } = run('# Source: none.\nnodes {A}\nexpect leader none\n');
    expect(failures).toEqual([
      'the header lacks "Breaks:" (the property code)',
      'the header lacks "Fails when:" (the code change that the scenario detects)',
    ]);
  });

  it('reports each failed claim with its line, and continues', () => {
    const { failures } = run(
      `${HEADER}A* t1 {A}\nexpect leader none\nput x\nexpect applied A [x]\nexpect not acked x\n`,
    );
    expect(failures).toEqual([
      'line 4 "expect leader none": expect leader none: found A',
      'line 7 "expect not acked x": expect not acked x: found acked',
    ]);
  });

  it('reports an unknown command, claim or member', () => {
    expect(run(`${HEADER}jump A\nexpect leader none\n`).failures[0]).toContain('unknown command "jump"');
    expect(run(`${HEADER}nodes {A}\nexpect glory A\n`).failures[0]).toContain('unknown claim "glory"');
    expect(run(`${HEADER}nodes {A}\ncrash B\nexpect leader none\n`).failures[0]).toContain('unknown member B');
  });

  it('is rewritten with a new trace and the same commands and claims', () => {
    const script = `${HEADER}\nA* t1 {A}\n    an old line\n# why\nput x\nexpect acked x # of A\n`;
    const { failures, rewritten } = run(script);
    expect(failures).toEqual([]);
    expect(rewritten).not.toContain('an old line');
    expect(rewritten).toContain('\nput x\n    A writes 3: t1 vote A [1:x]\n');
    expect(run(rewritten).rewritten).toBe(rewritten);
    const kept = (text: string): string[] => text.split('\n').filter((line) => !line.startsWith('    '));
    expect(kept(rewritten)).toEqual(kept(script));
  });

  it('stops at the command that violates an invariant', () => {
    // Two members have different entries with the same index and term, which no real run can produce.
    const { failures } = run(`${HEADER}disk0 A t1 [1:x]\ndisk0 B t1 [1:y]\nnodes {A,B}\ntick 1\nexpect leader none\n`);
    expect(failures).toEqual(['line 5 "nodes {A,B}": LM: B has 1@1 "after 0: y", elsewhere it is "after 0: x"']);
  });

  it('can run whole replicas', () => {
    const { failures } = run(
      `${HEADER}A* {A,B,C}\nacquire x d\nexpect answer x granted 4\nexpect domain d at B = 7\n`,
      'lease',
    );
    expect(failures).toEqual(['line 6 "expect domain d at B = 7": expect domain d at B = 7: found 4']);
  });
});
