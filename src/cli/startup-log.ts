/**
 * Prints the log lines of a local cluster, but holds routine lines back until the cluster is ready. A healthy start
 * discards them, so the endpoints are the first thing a user reads. After a problem they are printed as its context.
 */
export class StartupLog {
  readonly #print: (line: string) => void;
  /** Undefined once lines are printed as they arrive. */
  #held: string[] | undefined = [];

  constructor(print: (line: string) => void) {
    this.#print = print;
  }

  /** Takes a line that reports no problem. */
  routine(line: string): void {
    if (this.#held === undefined) this.#print(line);
    else this.#held.push(line);
  }

  /** Prints a line at once, after the held lines. */
  important(line: string): void {
    this.flush();
    this.#print(line);
  }

  /** Prints the held lines and stops holding. */
  flush(): void {
    for (const line of this.#held ?? []) this.#print(line);
    this.#held = undefined;
  }

  /** Drops the held lines and stops holding. */
  discard(): void {
    this.#held = undefined;
  }
}
