/** Whether `value` has a method of this name. Guards import no driver, so they recognise a client by its methods. */
export function hasMethod(value: unknown, name: string): boolean {
  return typeof (value as Readonly<Record<string, unknown>> | null | undefined)?.[name] === 'function';
}
