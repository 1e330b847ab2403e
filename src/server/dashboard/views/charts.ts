/** The charts of rates and latency. Each one names the node that measured it. */
import type { Activity, ActivitySample } from '../api/activity-report.js';
import { clock, compact, duration, type Tone } from '../model/format.js';
import { axisTop, pathsOf, type Point } from '../model/plot.js';
import { byId, h, render } from './dom.js';

/** A node that has just started fills only a part of its charts. */
const MIN_SPAN_MS = 30_000;

interface Series {
  readonly name: string;
  readonly tone: Tone;
  readonly value: (sample: ActivitySample) => number | undefined;
}

interface Chart {
  readonly id: string;
  readonly title: string;
  readonly scope: string;
  readonly format: (value: number) => string;
  readonly series: readonly Series[];
  /** Explains a chart without any value above 0. */
  readonly idle: string;
}

function chartsOf(node: string, leader: string | undefined): Chart[] {
  // Beside the cluster's grants, a follower's empty charts would otherwise look like a failure.
  const follows = leader !== undefined && leader !== node;
  const scope = follows ? 'this follower only' : 'this node only';
  const elsewhere = follows ? ` Clients usually call the leader, ${leader}, whose dashboard shows their calls.` : '';
  const rate = (name: string, tone: Tone, events: (sample: ActivitySample) => number): Series => ({
    name,
    tone,
    value: (sample) => events(sample) / sample.seconds,
  });
  return [
    {
      id: 'chart-leases',
      title: 'Leases per second',
      scope: 'whole cluster',
      format: compact,
      idle: 'No lease was granted or ended.',
      series: [
        rate('granted', 'good', ({ changes }) => changes.granted),
        rate('released', 'info', ({ changes }) => changes.released),
        rate('lost', 'bad', ({ changes }) => changes.lost),
      ],
    },
    {
      id: 'chart-calls',
      title: `Calls to ${node} per second`,
      scope,
      format: compact,
      idle: `No client called ${node}.${elsewhere}`,
      series: [
        rate('acquire', 'good', ({ calls }) => calls.acquire),
        rate('renew', 'warn', ({ calls }) => calls.renew),
        rate('release', 'info', ({ calls }) => calls.release),
        rate('failed', 'bad', ({ calls }) => calls.failed),
      ],
    },
    {
      id: 'chart-latency',
      title: `Call latency at ${node}`,
      scope,
      format: duration,
      idle: `${node} measured no call.${elsewhere}`,
      series: [
        { name: 'median', tone: 'info', value: ({ call }) => call?.p50 },
        { name: 'p99', tone: 'warn', value: ({ call }) => call?.p99 },
      ],
    },
    {
      id: 'chart-log',
      title: 'Log latency, p99',
      scope: `on ${node}`,
      format: duration,
      idle: `${node} wrote nothing to its log.`,
      series: [
        { name: 'disk sync', tone: 'info', value: ({ sync }) => sync?.p99 },
        { name: 'commit as leader', tone: 'warn', value: ({ commit }) => commit?.p99 },
      ],
    },
  ];
}

/** The pointer's position over a plot, from 0 to 1. All charts show the sample at that position. */
let pointer: number | undefined;

/** Calls `changed` when the pointer moves over the charts. */
export function trackChartPointer(changed: () => void): void {
  const track = (event: PointerEvent): void => {
    const plot = event.type === 'pointermove' ? (event.target as Element).closest('.plot') : null;
    const box = plot?.getBoundingClientRect();
    pointer = box && (event.clientX - box.left) / box.width;
    changed();
  };
  byId('charts').addEventListener('pointermove', track);
  byId('charts').addEventListener('pointerleave', track);
}

/** Draws the activity that `node` has recorded. `leader` is the leader that this node knows, if any. */
export function renderCharts(node: string, leader: string | undefined, { samples, nowUnixMs }: Activity): void {
  const to = samples.at(-1)?.atUnixMs ?? nowUnixMs;
  const from = Math.min(samples[0]?.atUnixMs ?? to, to - MIN_SPAN_MS);
  const wanted = from + (pointer ?? 1) * (to - from);
  const [shown] = samples.toSorted((a, b) => Math.abs(a.atUnixMs - wanted) - Math.abs(b.atUnixMs - wanted));
  const cursor = pointer === undefined ? undefined : shown?.atUnixMs;

  const figure = ({ id, title, scope, format, series, idle }: Chart): Element => {
    const lines = series.map(({ value }) => samples.map((sample): Point => [sample.atUnixMs, value(sample)]));
    const max = Math.max(0, ...lines.flat().map(([, value]) => value ?? 0));
    const top = axisTop(max);
    const paths = series.flatMap(({ tone }, at) => {
      const points = lines[at] ?? [];
      if (points.every(([, value = 0]) => value === 0)) return [];
      const { line, area } = pathsOf(points, { from, to, top });
      return [h(`path.area.${tone}`, { d: area }), h(`path.line.${tone}`, { d: line })];
    });
    const legend = series.map(({ name, tone, value }) => {
      const current = shown && value(shown);
      return h(`div.${tone}`, {}, h('dt', {}, name), h('dd', {}, current === undefined ? '–' : format(current)));
    });
    return h(
      'figure.card.chart',
      { id },
      h('figcaption', {}, h('h2', {}, title), h('span.muted', {}, cursor === undefined ? scope : clock(cursor))),
      h('dl.legend', {}, ...legend),
      h(
        'div.plot',
        { role: 'img', 'aria-label': max === 0 ? idle : `${title}, with a peak of ${format(max)}` },
        max === 0 ? h('p.idle', {}, idle) : h('svg', { viewBox: '0 0 100 100', preserveAspectRatio: 'none' }, ...paths),
        max > 0 && h('span.top', {}, format(top)),
        cursor !== undefined && h('i.cursor', { '--at': String((cursor - from) / (to - from)) }),
      ),
      h('div.axis', {}, h('span', {}, clock(from)), h('span', {}, clock(to))),
    );
  };
  render('charts', ...chartsOf(node, leader).map(figure));
}
