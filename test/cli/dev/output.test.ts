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

describe('the variable for a local cluster', () => {
  const nodes = (base: number) => [1, 2, 3].map((n) => ({ clientAddress: `127.0.0.1:${base + n}` }));

  it('is not mentioned on the usual ports', () => {
    expect(variablesAdvice(nodes(7100), 'linux')).toBe('');
  });

  it('is printed for other ports', () => {
    const advice = variablesAdvice(nodes(9100), 'linux');
    expect(advice).toContain('  export FENCEPOST_ENDPOINTS=127.0.0.1:9101,');
    expect(advice).toContain('reaches whatever listens on the usual ports');
  });

  it('uses the syntax of PowerShell on Windows', () => {
    const advice = variablesAdvice([{ clientAddress: '127.0.0.1:9101' }], 'win32');
    expect(advice).toContain("$env:FENCEPOST_ENDPOINTS='127.0.0.1:9101'");
  });
});
