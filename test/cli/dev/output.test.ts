import { describe, expect, it } from 'vitest';
import { ClusterLog } from '../../../src/cli/dev/log.js';
import { variablesAdvice } from '../../../src/cli/dev/variables.js';

describe('the log of a local cluster', () => {
  function stopping(): { log: ClusterLog; printed: string[] } {
    const printed: string[] = [];
    const log = new ClusterLog((line) => printed.push(line));
    log.routine('starting');
    log.discard();
    log.routine('running');
    log.holdBack();
    log.routine('stopping');
    return { log, printed };
  }

  it('omits the routine lines of a healthy start and stop', () => {
    expect(stopping().printed).toEqual(['running']);
  });

  it('shows a problem during the stop, after the lines that led to it', () => {
    const { log, printed } = stopping();
    log.important('disk full');
    expect(printed).toEqual(['running', 'stopping', 'disk full']);
  });
});

describe('the variables for a local cluster', () => {
  const nodes = (clientBase: number, apiBase: number): { clientAddress: string; apiAddress: string }[] =>
    [1, 2, 3].map((n) => ({ clientAddress: `127.0.0.1:${clientBase + n}`, apiAddress: `127.0.0.1:${apiBase + n}` }));

  it('are not mentioned on the usual ports', () => {
    expect(variablesAdvice(nodes(7100, 7400), 'linux')).toBe('');
  });

  it.each([
    [9100, 7400],
    [7100, 9400],
  ])('are both printed for the ports after %i and %i', (clientBase, apiBase) => {
    const advice = variablesAdvice(nodes(clientBase, apiBase), 'linux');
    expect(advice).toContain(`  export FENCEPOST_ENDPOINTS=127.0.0.1:${clientBase + 1},`);
    expect(advice).toContain(`  export FENCEPOST_API_ENDPOINTS=127.0.0.1:${apiBase + 1},`);
    expect(advice).toContain('reaches whatever listens on the usual ports');
  });

  it('use the syntax of PowerShell on Windows, and omit a disabled API', () => {
    const advice = variablesAdvice([{ clientAddress: '127.0.0.1:9101', apiAddress: 'none' }], 'win32');
    expect(advice).toContain("$env:FENCEPOST_ENDPOINTS='127.0.0.1:9101'");
    expect(advice).not.toContain('API_ENDPOINTS');
  });
});
