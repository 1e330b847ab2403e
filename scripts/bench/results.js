/** Collects the figures of all runs, and turns them into tables of medians and ratios. */
import { median, pairedRatio } from './stats.js';

/**
 * Figures by column title. The first one is the headline, for which a table also shows the range and the ratio.
 * @typedef {Record<string, number>} Figures
 */

/** @typedef {{ table: string, load: string, system: string }} Row */

export class Results {
  /** @type {(Row & { run: number, figures: Figures })[]} */
  #samples = [];

  /**
   * @param {Row} row
   * @param {number} run
   * @param {Figures} figures
   */
  add(row, run, figures) {
    this.#samples.push({ ...row, run, figures });
  }

  /**
   * The values of one figure, by run.
   * @param {Row} row
   * @param {string} figure
   */
  series({ table, load, system }, figure) {
    const samples = this.#samples.filter((it) => it.table === table && it.load === load && it.system === system);
    return new Map(samples.map(({ run, figures }) => [run, figures[figure] ?? NaN]));
  }

  /** The names of the tables, in the order of their first samples. */
  tables() {
    return unique(this.#samples.map(({ table }) => table));
  }

  /**
   * The cells of a table, with the titles in the first row.
   * @param {string} table
   * @returns {string[][]}
   */
  cells(table) {
    const samples = this.#samples.filter((sample) => sample.table === table);
    const figures = unique(samples.flatMap((sample) => Object.keys(sample.figures)));
    const [headline = '', ...others] = figures;
    const rows = unique(samples.map(({ load }) => load)).flatMap((load) =>
      unique(samples.filter((it) => it.load === load).map(({ system }) => system)).map((system) => {
        const valuesOf = (/** @type {string} */ figure) => [...this.series({ table, load, system }, figure).values()];
        const values = valuesOf(headline);
        const ours = this.series({ table, load, system: 'fencepost' }, headline);
        const ratio = system === 'fencepost' ? NaN : pairedRatio(ours, this.series({ table, load, system }, headline));
        const range = values.length > 1 ? `${format(Math.min(...values))}–${format(Math.max(...values))}` : '';
        const rest = others.map((figure) => format(median(valuesOf(figure))));
        return [load, system, String(values.length), format(median(values)), range, format(ratio), ...rest];
      }),
    );
    return [['load', 'system', 'runs', headline, 'range', 'fencepost ÷ this', ...others], ...rows];
  }
}

/**
 * Three significant digits, but all digits before the point. A missing figure is an empty string.
 * @param {number} value
 */
export function format(value) {
  if (Number.isNaN(value)) return '';
  if (Math.abs(value) < 100 && !Number.isInteger(value)) return value.toPrecision(3);
  return String(Math.round(value)).replace(/\B(?=(\d{3})+$)/g, ' ');
}

/**
 * A Markdown table without its empty columns.
 * @param {readonly (readonly string[])[]} cells the titles, then the rows
 */
export function markdown([titles = [], ...rows]) {
  const columns = titles
    .map((title, at) => ({ at, title, width: Math.max(0, ...rows.map((row) => row[at]?.length ?? 0)) }))
    .filter(({ width }) => width > 0)
    .map(({ at, title, width }) => ({ at, width: Math.max(width, title.length) }));
  const line = (/** @type {readonly string[]} */ row) =>
    `| ${columns.map(({ at, width }) => (row[at] ?? '').padEnd(width)).join(' | ')} |`;
  const rule = `| ${columns.map(({ width }) => '-'.repeat(width)).join(' | ')} |`;
  return [line(titles), rule, ...rows.map(line)].join('\n');
}

/** @param {readonly string[]} names */
function unique(names) {
  return [...new Set(names)];
}
