/** Reads LevelDB's MANIFEST, the list of edits to the set of live files. See LevelDB's doc/impl.md. */
import { CorruptBytes } from '../../../wire/codec/corrupt.js';
import { BLOCK_BYTES, recordsFrom, VarintReader } from './record-file.js';

/** The live files of a database. The MANIFEST grows for as long as the database is open, so it can be read in parts. */
export class Manifest {
  /** The name of the file. */
  readonly name: string;
  /** The size in bytes of each table, by file number. */
  readonly tables = new Map<number, number>();
  /** Write-ahead logs below this number have been moved into tables. */
  firstLog = 0;
  /** The end of the last complete edit. */
  #end = 0;

  /** `current` is the contents of the file CURRENT. Throws {@link CorruptBytes}. */
  constructor(current: Uint8Array) {
    const name = /^(MANIFEST-\d+)\n$/.exec(Buffer.from(current).toString('latin1'))?.[1];
    if (name === undefined) throw new CorruptBytes('CURRENT', 'does not name a MANIFEST file');
    this.name = name;
  }

  /** The position in the file at which the bytes for the next {@link read} must begin. */
  get offset(): number {
    return this.#end - (this.#end % BLOCK_BYTES);
  }

  /** The names of the oldest live log and of the tables. LevelDB does not list its newer logs. */
  get listedFiles(): string[] {
    return [fileName(this.firstLog, 'log'), ...this.tables.keys().map((number) => fileName(number, 'ldb'))];
  }

  /** Applies the edits that are new in `bytes`. Throws {@link CorruptBytes}. */
  read(bytes: Uint8Array): void {
    const { offset, name } = this;
    for (const { record, end } of recordsFrom(bytes, this.#end - offset, name)) {
      const edit = new VarintReader(record, name);
      while (!edit.done) this.firstLog = applyField(edit, this.tables, name) ?? this.firstLog;
      this.#end = offset + end;
    }
  }
}

/** Returns the write-ahead logs among `names` that are not in a table yet, oldest first. */
export function liveLogs({ firstLog }: Manifest, names: readonly string[]): string[] {
  const numberOf = (name: string): number => Number.parseInt(name, 10);
  const logs = names.filter((name) => name.endsWith('.log') && numberOf(name) >= firstLog);
  return logs.sort((left, right) => numberOf(left) - numberOf(right));
}

/** Returns the name of a table or a write-ahead log. */
export function fileName(number: number, extension: 'ldb' | 'log'): string {
  return `${String(number).padStart(6, '0')}.${extension}`;
}

/** Applies one field of a version edit. Returns the number of the first live log if the field sets it. */
function applyField(edit: VarintReader, tables: Map<number, number>, what: string): number | undefined {
  const tag = edit.number();
  switch (tag) {
    case 1: // comparator
      edit.string();
      return undefined;
    case 2: // first write-ahead log in use
      return edit.number();
    case 3: // next file number
    case 4: // last sequence number
    case 9: // previous log; always 0 since LevelDB 1.3
      edit.number();
      return undefined;
    case 5: // compaction pointer: level, key
      edit.number();
      edit.string();
      return undefined;
    case 6: // deleted table: level, number
      edit.number();
      tables.delete(edit.number());
      return undefined;
    case 7: {
      // new table: level, number, size, smallest key, largest key
      edit.number();
      const number = edit.number();
      tables.set(number, edit.number());
      edit.string();
      edit.string();
      return undefined;
    }
    default:
      throw new CorruptBytes(what, `has a field of unknown kind ${tag}`);
  }
}
