/** An invalid configuration or command line (exit code 2). The message lists every problem. */
export class UsageFaults extends Error {
  override readonly name = 'UsageFaults';
  readonly faults: readonly string[];

  constructor(what: string, faults: readonly string[]) {
    super(
      `${what}, ${faults.length} ${faults.length === 1 ? 'problem' : 'problems'}:\n${faults.map((fault) => `  - ${fault}`).join('\n')}`,
    );
    this.faults = faults;
  }
}
