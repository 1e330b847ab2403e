import type { Io } from '../io.js';
import { printableJson } from './printable.js';
import { type Cell, pairs } from './table.js';

/** Prints a command's result: `value` as JSON, or `rows` as `name  value` lines. */
export function print(io: Io, json: boolean, value: unknown, rows: readonly (readonly [string, Cell])[]): void {
  io.out(json ? printableJson(value) : pairs(rows, io.colour));
}

const LINES_PER_WRITE = 1_000;

/** Prints any number of lines, no faster than they are read. */
export async function printLines(io: Io, lines: Iterable<string>): Promise<void> {
  let batch: string[] = [];
  const write = async (): Promise<void> => {
    io.out(batch.join('\n'));
    batch = [];
    await io.drained?.();
  };
  for (const line of lines) if (batch.push(line) === LINES_PER_WRITE) await write();
  if (batch.length > 0) await write();
}
