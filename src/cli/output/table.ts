/** Text tables with fitted column widths and optional colours. */
import { styleText } from 'node:util';
import { printable } from './printable.js';

/** The meaning of a cell, which selects its colour. */
export type Tone = 'plain' | 'good' | 'bad' | 'dim' | 'strong';

/** The content of a cell, with an optional tone. */
export type Cell = string | { readonly text: string; readonly tone: Tone };

/** A column. Numeric columns are right-aligned. */
export interface Column {
  readonly title: string;
  readonly numeric?: boolean;
}

const STYLES = { good: 'green', bad: 'red', dim: 'dim', strong: 'bold' } as const;

/** Returns `text` on one line, with control characters escaped, and styled by `tone` if `colour` is true. */
export function toned(text: string, tone: Tone, colour: boolean): string {
  const shown = printable(text);
  return colour && tone !== 'plain' ? styleText(STYLES[tone], shown, { validateStream: false }) : shown;
}

/** Formats a table with a header row, two spaces between columns, and no trailing spaces. */
export function table(columns: readonly Column[], rows: readonly (readonly Cell[])[], colour: boolean): string {
  return [...tableLines(columns, rows, colour)].join('\n');
}

/** Like {@link table}, but yields one line at a time, so the table may be of any length. */
export function tableLines(
  columns: readonly Column[],
  rows: readonly (readonly Cell[])[],
  colour: boolean,
): Iterable<string> {
  const head = columns.map((column): Cell => ({ text: column.title.toUpperCase(), tone: 'dim' }));
  return layOut(columns, [head, ...rows], colour);
}

/** Formats `name  value` lines with dimmed names. */
export function pairs(rows: readonly (readonly [name: string, value: Cell])[], colour: boolean): string {
  const cells = rows.map(([name, value]): Cell[] => [{ text: name, tone: 'dim' }, value]);
  return [...layOut([{ title: '' }, { title: '' }], cells, colour)].join('\n');
}

function* layOut(columns: readonly Column[], rows: readonly (readonly Cell[])[], colour: boolean): Generator<string> {
  const widths = columns.map(() => 0);
  for (const row of rows)
    for (let at = 0; at < columns.length; at++) widths[at] = Math.max(widths[at] ?? 0, shownText(row[at]).length);
  for (const row of rows) {
    const cells = columns.map((column, at) => {
      const cell = row[at];
      const text = shownText(cell);
      const padding = ' '.repeat((widths[at] ?? 0) - text.length);
      const styled = typeof cell === 'object' ? toned(text, cell.tone, colour) : text;
      // The padding stays outside the colour codes, so that `trimEnd` can remove it after the last cell.
      return column.numeric === true ? padding + styled : styled + padding;
    });
    yield cells.join('  ').trimEnd();
  }
}

function shownText(cell: Cell = ''): string {
  return printable(typeof cell === 'object' ? cell.text : cell);
}
