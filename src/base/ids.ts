/**
 * Branded ids. All are strings at run time, but the type checker keeps them apart. A value gets its brand from one of
 * the functions below, or from a decoder that has validated it.
 */

declare const brand: unique symbol;
/** `T` with a name that only the type checker sees. */
export type Brand<T, Name extends string> = T & { readonly [brand]: Name };

/** The configured name of a member: 1–63 characters of `[A-Za-z0-9._-]`. */
export type NodeId = Brand<string, 'NodeId'>;
/** Identifies a data directory: 32 random lower-case hex digits, chosen when the directory is created. */
export type DirectoryId = Brand<string, 'DirectoryId'>;
/** The cluster id, new at each bootstrap: 32 lower-case hex digits. Incarnations are compared for equality only. */
export type Incarnation = Brand<string, 'Incarnation'>;
/** Identifies one run of a process: 32 lower-case hex digits. */
export type BootId = Brand<string, 'BootId'>;
/** Identifies one attempt to acquire a lease: a UUID string in lower case. */
export type RequestId = Brand<string, 'RequestId'>;
/** A validated domain name. `domain.ts` has the rules. */
export type Domain = Brand<string, 'Domain'>;

const NODE_ID = /^[A-Za-z0-9._-]{1,63}$/;
const HEX_128 = /^[0-9a-f]{32}$/;

const HEX_DIGIT = 1;
const DASH = 2;
/** The class of each ASCII character, or 0 if no UUID contains it. */
const CLASS_OF = Uint8Array.from({ length: 0x80 }, (_, code) => classOf(String.fromCharCode(code)));
/** The class of the character at each position of a UUID. */
const UUID_CLASSES = Uint8Array.from('00000000-0000-0000-0000-000000000000', classOf);

function classOf(character: string): number {
  if (character === '-') return DASH;
  return '0123456789abcdef'.includes(character) ? HEX_DIGIT : 0;
}

/** Whether `text` is a valid node id. */
export function isNodeId(text: string): text is NodeId {
  return NODE_ID.test(text);
}

/** Whether `text` has the format of a directory id, an incarnation or a boot id. */
export function isHexId(text: string): boolean {
  return HEX_128.test(text);
}

/** Whether `text` is a request id in its canonical lower-case form. */
export function isRequestId(text: string): text is RequestId {
  // A regular expression branches between digits and letters, which the CPU cannot predict in a random id.
  if (text.length !== UUID_CLASSES.length) return false;
  for (let at = 0; at < text.length; at++) if (CLASS_OF[text.charCodeAt(at)] !== UUID_CLASSES[at]) return false;
  return true;
}

/** Returns the request id in its canonical lower-case form, or undefined if `text` is not a UUID. */
export function parseRequestId(text: string): RequestId | undefined {
  if (isRequestId(text)) return text;
  const lower = text.toLowerCase();
  return isRequestId(lower) ? lower : undefined;
}

/** Returns the subject alternative name that identifies a member in its certificate. */
export function nodeUri(node: string): string {
  return `fencepost://node/${node}`;
}
