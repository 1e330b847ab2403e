/** Draws the comparison with etcd and ZooKeeper as SVG: a row of panels for each setting. */
import { format } from './results.js';
import { SETTINGS } from './setting.js';
import { median } from './stats.js';

const LATENCY = { figure: 'p50 ms', unit: 'median ms; less is better' };
const RATE = { figure: 'cycles/s', unit: 'cycles/s; more is better' };
const PANELS = [
  { title: 'One acquire', table: 'cycles', load: '1 × 1', ...LATENCY },
  { title: '64 clients', table: 'cycles', load: '64 × 1', ...RATE },
  { title: 'One client, 256 calls', table: 'cycles', load: '1 × 256', ...RATE },
  { title: '16 clients, one lock', table: 'contended', load: '16 × 1', ...RATE },
];
const [OURS, THEIRS] = ['#0969da', '#8c959f'];
const BARS = [
  { system: 'go', label: 'Fencepost, Go', colour: OURS },
  { system: 'java', label: 'Fencepost, Java', colour: OURS },
  { system: 'fencepost', label: 'Fencepost, TypeScript', colour: OURS },
  { system: 'python', label: 'Fencepost, Python', colour: OURS },
  { system: 'etcd', label: 'etcd, Go', colour: THEIRS },
  { system: 'zookeeper', label: 'ZooKeeper, Go', colour: THEIRS },
];

const MARGIN = 12;
const LABEL_WIDTH = 160;
const PANEL_WIDTH = 180;
const LONGEST_BAR = 115;
const LINE = 20;
/** The setting, the panel's title and its unit stand above the bars. */
const FIRST_BAR = 4;
const ROW_HEIGHT = (FIRST_BAR + BARS.length) * LINE;

/**
 * @param {import('./results.js').Results} results
 * @param {string} caption describes the machine
 */
export function chart(results, caption) {
  const rows = Object.values(SETTINGS).map(({ title, suffix }, row) => [
    `<g transform="translate(0 ${row * ROW_HEIGHT})">`,
    text(MARGIN, 1, title, ' font-weight="bold" font-size="14"'),
    ...BARS.map(({ label }, at) => text(MARGIN, FIRST_BAR + at, label)),
    ...PANELS.flatMap((panel, at) =>
      drawPanel(results, { ...panel, table: panel.table + suffix }, LABEL_WIDTH + at * PANEL_WIDTH),
    ),
    '</g>',
  ]);
  const lastLine = (rows.length * ROW_HEIGHT) / LINE + 1;
  const size = `width="${LABEL_WIDTH + PANELS.length * PANEL_WIDTH}" height="${lastLine * LINE + MARGIN}"`;
  return [
    `<svg xmlns="http://www.w3.org/2000/svg" ${size} font-family="sans-serif" font-size="12" fill="#1f2328">`,
    // A dark page would hide the text.
    `<rect ${size} fill="white"/>`,
    ...rows.flat(),
    text(MARGIN, lastLine, caption),
    '</svg>\n',
  ].join('\n');
}

/**
 * The bars start at zero, and each panel has its own scale.
 * @param {import('./results.js').Results} results
 * @param {(typeof PANELS)[number]} panel
 * @param {number} x
 */
function drawPanel(results, { title, unit, table, load, figure }, x) {
  const bars = BARS.map(({ system, colour }) => ({
    colour,
    value: median([...results.series({ table, load, system }, figure).values()]),
  }));
  const largest = Math.max(...bars.map(({ value }) => value || 0));
  const shapes = bars.flatMap(({ colour, value }, at) => {
    const line = FIRST_BAR + at;
    if (Number.isNaN(value)) return text(x, line, 'not measured');
    const width = Math.round((LONGEST_BAR * value) / largest);
    const bar = `<rect x="${x}" y="${line * LINE - 11}" width="${width}" height="14" fill="${colour}"/>`;
    return [bar, text(x + width + 4, line, format(value))];
  });
  return [text(x, 2, title, ' font-weight="bold"'), text(x, 3, unit), ...shapes];
}

/**
 * @param {number} x
 * @param {number} line
 * @param {string} content
 */
function text(x, line, content, attributes = '') {
  return `<text x="${x}" y="${line * LINE}"${attributes}>${content.replaceAll('&', '&amp;').replaceAll('<', '&lt;')}</text>`;
}
