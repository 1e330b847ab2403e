/** Reads the configuration and the access file: YAML, or JSON with comments and trailing commas. */
import { readFileSync } from 'node:fs';
import type { ParseError } from 'jsonc-parser';
import { CST, isMap, isNode, isScalar, Lexer, parseDocument } from 'yaml';
import { errorMessage } from '../../base/error-message.js';
import loadJsonc from './load-jsonc.cjs';

/** The keys and indexes that lead to a part of a value. */
export type ValuePath = readonly (string | number)[];

/** A top-level key of the file. Every scalar of a YAML file is a string or null, so that `nodeId: 010` keeps its zero. */
export interface FileEntry {
  readonly key: string;
  readonly value: unknown;
  /** Returns `file:line:column` of a part of the value. The position is the key's if `path` is empty or leads nowhere. */
  readonly locate: (path: ValuePath) => string;
}

/** What could be read of a file. */
interface FileContents {
  /** The entries in their order. */
  readonly entries: readonly FileEntry[];
  /** One problem for each repeated key of a JSON object. Only its last value would count, so an edit of the first is lost. */
  readonly repetitions: readonly string[];
}

/** The contents of a file, or the reason why the file is unusable. */
export type ConfigFile = FileContents | { readonly problem: string };

/** Formats an offset in the text as `file:line:column`. */
type Position = (offset: number) => string;

const SETTINGS = 'settings, such as {"cluster": "orders"}';
const NOT_A_MAP = 'must contain one JSON object or YAML mapping of';
/** A character that looks like a space or like nothing, but is text in YAML. Within the words of a name it may be meant. */
const FALSE_SPACE = /(?!(?<=\p{L}).[\p{L}\d])(?:[^\S \t\r\n]|\u200b)/u;
const JSON_START = /^\s*[{[/]/;

/** Reads and parses the configuration file at `path`. */
export function readConfigFile(path: string): ConfigFile {
  try {
    return parseFile(path, readFileSync(path), SETTINGS);
  } catch (error) {
    return { problem: `${path} cannot be read: ${errorMessage(error)}` };
  }
}

/**
 * Parses a file. The extension of `path` selects the format; without a known one, the first character does. `expected`
 * completes "one JSON object or YAML mapping of".
 */
export function parseFile(path: string, bytes: Buffer, expected: string): ConfigFile {
  // A bare carriage return ends a line in YAML 1.2, but not for the parser: a comment would swallow the next setting.
  const text = new TextDecoder().decode(bytes).replace(/\r(?!\n)/g, '\n');
  if (text.trim() === '') return { problem: `${path} is empty; it ${NOT_A_MAP} ${expected}` };
  const position: Position = (offset) => {
    const lines = text.slice(0, offset).split('\n');
    return `${path}:${lines.length}:${(lines.at(-1) ?? '').length + 1}`;
  };
  if (text.includes('\0'))
    return { problem: `${position(text.indexOf('\0'))}: the file contains a NUL character; save it as UTF-8 text` };
  const json = /\.ya?ml$/i.test(path) ? isStrictJson(text) : /\.jsonc?$/i.test(path) || JSON_START.test(text);
  try {
    return json ? parseJson(text, position, expected) : parseYaml(text, position, expected);
  } catch (error) {
    // Both parsers recurse, and the YAML parser throws for an alias that is unknown or expands too often.
    const reason = error instanceof RangeError ? 'its values are nested too deeply' : errorMessage(error);
    return { problem: `${path} cannot be parsed: ${reason}` };
  }
}

/** JSON is read as JSON under any file name. The YAML parser would stop at the first repeated key. */
function isStrictJson(text: string): boolean {
  try {
    JSON.parse(text);
    return true;
  } catch {
    return false;
  }
}

function parseJson(text: string, position: Position, expected: string): ConfigFile {
  const { findNodeAtLocation, getNodeValue, parseTree } = loadJsonc();
  const errors: ParseError[] = [];
  const root = parseTree(text, errors, { allowTrailingComma: true });
  // Later errors are mostly consequences of the first.
  const [error] = errors;
  if (error !== undefined)
    return { problem: `${position(error.offset)}: the file is not JSON: ${jsonProblem(text, error)}` };
  if (root?.type !== 'object') return { problem: `${position(root?.offset ?? 0)}: the file ${NOT_A_MAP} ${expected}` };
  const repetitions = repeatedKeysIn(text).map((at) => `${position(at)}: this field is repeated; keep only one`);
  const entries = (root.children ?? []).flatMap(({ children: [key, value] = [] }): FileEntry[] => {
    if (key === undefined || value === undefined) return [];
    const locate = (path: ValuePath): string =>
      position(((path.length > 0 ? findNodeAtLocation(value, [...path]) : undefined) ?? key).offset);
    return [{ key: String(key.value), value: getNodeValue(value), locate }];
  });
  return { entries, repetitions };
}

/** Returns the offset of each key that its object has had before. */
function repeatedKeysIn(json: string): number[] {
  const objects: Set<string>[] = [];
  const offsets: number[] = [];
  loadJsonc().visit(
    json,
    {
      onObjectBegin: () => void objects.push(new Set()),
      onObjectEnd: () => void objects.pop(),
      onObjectProperty: (key, offset) => {
        if (objects.at(-1)?.has(key) === true) offsets.push(offset);
        objects.at(-1)?.add(key);
      },
    },
    { allowTrailingComma: true },
  );
  return offsets;
}

function unexpectedCharacter(text: string, offset: number): string {
  const code = (text.codePointAt(offset) ?? 0).toString(16).toUpperCase().padStart(4, '0');
  return `unexpected character U+${code}${code === '00A0' ? ' (a no-break space)' : ''}; use plain spaces`;
}

/** Describes a syntax error without quoting the file, which may be a key that was named by mistake. */
function jsonProblem(text: string, { error, offset }: ParseError): string {
  const code = loadJsonc().printParseErrorCode(error);
  if (code === 'InvalidEscapeCharacter') return 'invalid escape in a string; write a backslash as \\\\';
  if (code === 'InvalidCharacter') return 'a string contains a tab or another control character';
  if (code !== 'InvalidSymbol') return code.replace(/(?<=.)[A-Z]/g, ' $&').toLowerCase();
  const point = text.codePointAt(offset) ?? 0;
  if (point < 0x20 || point > 0x7e) return `${unexpectedCharacter(text, offset)} and straight double quotes`;
  if (!JSON_START.test(text)) return 'it must begin with {; the name of a YAML file must end in .yaml';
  if (text[offset] === '#') return 'a comment must begin with //';
  return 'names and strings need double quotes, as in "30s", and true and false are lower case';
}

function parseYaml(text: string, position: Position, expected: string): ConfigFile {
  const options = { schema: 'failsafe', stringKeys: true, prettyErrors: false } as const;
  const document = parseDocument(text, { ...options, customTags: ['null'] });
  const space = falseSpaceAt(text);
  if (space !== undefined)
    return { problem: `${position(space)}: ${unexpectedCharacter(text, space)}, or quote the value` };
  // An unknown tag is only a warning, but `!env NAME` must not pass as the string NAME.
  const [error] = [...document.errors, ...document.warnings];
  if (error !== undefined) {
    const reason = error.code === 'MULTIPLE_DOCS' ? 'it contains more than one document' : error.message;
    return { problem: `${position(error.pos[0])}: the file is not valid YAML: ${reason}` };
  }
  const root = document.contents;
  if (!isMap(root)) return { problem: `${position(root?.range[0] ?? 0)}: the file ${NOT_A_MAP} ${expected}` };
  const entries = root.items.map(({ key, value }): FileEntry => {
    const name = isScalar(key) ? String(key.value) : '';
    const locate = (path: ValuePath): string => {
      const part = path.length > 0 ? root.getIn([name, ...path], true) : undefined;
      return position((isNode(part) ? part : key).range?.[0] ?? 0);
    };
    return { key: name, value: value?.toJS(document) ?? null, locate };
  });
  return { entries, repetitions: [] };
}

/** Finds a {@link FALSE_SPACE} outside comments and quotes. Text that was copied from a web page often has one. */
function falseSpaceAt(yaml: string): number | undefined {
  let offset = 0;
  for (const token of new Lexer().lex(yaml)) {
    // The lexer adds these marks, which are not in the text.
    if (token === CST.DOCUMENT || token === CST.SCALAR || token === CST.FLOW_END) continue;
    const at = /^[#"']/.test(token) ? -1 : token.search(FALSE_SPACE);
    if (at >= 0) return offset + at;
    offset += token.length;
  }
  return undefined;
}
