/** Tables for people: columns as wide as they need to be, numbers to the right, colours only where they are shown. */
import { styleText } from 'node:util';
import { printable } from './printable.js';

/** Meaning of a cell, shown as a colour. */
export type Tone = 'plain' | 'good' | 'bad' | 'dim' | 'strong';

/** A text, with its meaning when it has one. */
export type Cell = string | { readonly text: string; readonly tone: Tone };

/** A column; numbers stand to the right. */
export interface Column {
  readonly title: string;
  readonly numeric?: boolean;
}

const STYLES = { good: 'green', bad: 'red', dim: 'dim', strong: 'bold' } as const;

/** One line of `text`, with control characters escaped, in the colour of its meaning. */
export function toned(text: string, tone: Tone, colour: boolean): string {
  const shown = printable(text);
  return colour && tone !== 'plain' ? styleText(STYLES[tone], shown, { validateStream: false }) : shown;
}

/** Lines of a table with a head; two spaces between columns, none at the end of a line. */
export function table(columns: readonly Column[], rows: readonly (readonly Cell[])[], colour: boolean): string {
  return [...tableLines(columns, rows, colour)].join('\n');
}

/** As {@link table}, one line at a time, for tables of any length. */
export function tableLines(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  colour: boolean,
): Iterable<string> {
  const head = columns.map((column): Cell => ({ text: column.title.toUpperCase(), tone: 'dim' }));
  return layOut(columns, [head, ...rows], colour);
}

/** Lines of `name  value`, the names dim. */
export function pairs(rows: readonly (readonly [name: string, value: Cell])[], colour: boolean): string {
  const cells = rows.map(([name, value]): Cell[] => [{ text: name, tone: 'dim' }, value]);
  return [...layOut([{ title: '' }, { title: '' }], cells, colour)].join('\n');
}

function* layOut(columns: readonly Column[], rows: readonly (readonly Cell[])[], colour: boolean): Generator<string> {
  const widths = columns.map((_, at) => rows.reduce((widest, row) => Math.max(widest, parts(row[at]).text.length), 0));
  for (const row of rows) {
    const cells = columns.map((column, at) => {
      const { text, tone } = parts(row[at]);
      const room = ' '.repeat((widths[at] ?? 0) - text.length);
      // The padding stays outside the colour and falls away behind the last cell of a line.
      return column.numeric === true ? room + toned(text, tone, colour) : toned(text, tone, colour) + room;
    });
    yield cells.join('  ').trimEnd();
  }
}

function parts(cell: Cell | undefined): { readonly text: string; readonly tone: Tone } {
  const { text, tone } = typeof cell === 'object' ? cell : { text: cell ?? '', tone: 'plain' as const };
  return { text: printable(text), tone };
}
