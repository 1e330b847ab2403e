/** Thrown for a response that no Fencepost node would send. The server is another service, or is broken. */
export class UnexpectedResponse extends Error {
  override readonly name = 'UnexpectedResponse';

  /** `field` is the field's TypeScript name, and `problem` completes the sentence. */
  constructor(field: string, problem: string, options?: ErrorOptions) {
    super(`${field} ${problem}`, options);
  }
}
