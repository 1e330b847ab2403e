/**
 * Makes untrusted text safe for a terminal. Holders, metadata and notes come from any client, and a line break or an
 * escape sequence in them could forge a row or reprogram the terminal.
 */

/** Control characters, line and paragraph separators, and the marks that reorder text. */
const UNSAFE = /[\p{Cc}\p{Zl}\p{Zp}\p{Bidi_Control}]/gu;
const PLAIN_ASCII = /^[ -~]*$/;
const SHORT: Readonly<Record<string, string>> = { '\n': '\\n', '\r': '\\r', '\t': '\\t' };

/** `text` on one line, with each unsafe character written as an escape that is also valid in a JSON string. */
export function printable(text: string): string {
  // Most texts are plain ASCII, and this test takes a fraction of the time of a search for Unicode properties.
  if (PLAIN_ASCII.test(text)) return text;
  return text.replace(UNSAFE, (unit) => SHORT[unit] ?? `\\u${unit.charCodeAt(0).toString(16).padStart(4, '0')}`);
}

/** A value as one line of JSON. `JSON.stringify` alone leaves DEL, C1 controls and reordering marks as they are. */
export function printableJson(value: unknown): string {
  return printable(JSON.stringify(value));
}
