/** Lets a test of a page's examples also run those that the last release has published. */
import type { Row } from '../../support/gate.js';
import { blocksIn, placeIn, readPlace } from '../../support/snippets.js';
import { releasedFiles } from './history.js';
import { LAST_RELEASE } from './releases.js';

export const TODAY = 'today';

/** The text of a page in one version. Only the full run has the released one. */
export interface Edition extends Row {
  /** The last release's version, or {@link TODAY}. */
  readonly version: string;
  readonly text: string;
}

/** A page with examples in four languages is asked for four times, and each read starts git. */
const releasedPages = new Map<string, string>();

/** The examples of some subjects lie in several places. A place is a page, or a page and one of its headings after ` # `. */
const PLACES: Readonly<Record<string, readonly string[]>> = {
  'docs/guards/other-issuers.md': ['docs/guides/coming-from.md # Take the token from etcd'],
  'docs/guides/one-job-per-key.md': [
    'docs/guides/one-job-per-key.md',
    'examples/asynq/README.md # Rules for asynq',
    'examples/celery/README.md # Rules for Celery',
  ],
  'docs/guides/services.md': ['docs/guides/services.md # Example'],
  'docs/guides/spring.md': ['docs/guides/spring.md', 'examples/spring/README.md'],
  'docs/guides/migrations.md': [
    'docs/guides/migrations.md',
    'docs/python/django.md',
    'docs/python/sqlalchemy.md # Alembic',
    'examples/typeorm/README.md',
    'docs/test-your-application.md # Tests that roll back',
  ],
};

/** The changes that the changelog asks for in the released examples, each with the heading of its step. */
const UPGRADE_STEPS = [
  { heading: '`withLease` throws after a lost lease', before: ', throwIfLost: true', after: '' },
  { heading: 'Java: give `advance` the lease', before: '.grant(), ', after: ', ' },
  {
    heading: 'The row guards and the dispatcher throw',
    before: "if (paid.status !== 'applied') throw new Error(`not paid: ${paid.status}`);\n",
    after: '',
  },
];

function upgraded(released: string): string {
  return UPGRADE_STEPS.reduce((text, { heading, before, after }) => {
    const step = readPlace(`CHANGELOG.md # ${heading}`);
    if (!step.includes(before)) throw new Error(`The changelog's step "${heading}" does not show ${before}.`);
    return text.replaceAll(before, after);
  }, released);
}

async function releasedText(places: readonly string[]): Promise<string> {
  const files = await releasedFiles(LAST_RELEASE, ...places.map((place) => place.split(' # ')[0] ?? place));
  return upgraded(places.map((place) => placeIn(place, (path) => files.get(path) ?? '')).join('\n'));
}

/** Returns today's text, and then that of the last release if it has a block in `languages` which today's lacks. */
export async function editionsOf(page: string, ...languages: readonly string[]): Promise<Edition[]> {
  const places = PLACES[page] ?? [page];
  const today = { version: TODAY, text: places.map(readPlace).join('\n') };
  const text = releasedPages.get(page) ?? (await releasedText(places));
  releasedPages.set(page, text);
  const known = blocksIn(today.text, ...languages);
  const hasOwnBlock = blocksIn(text, ...languages).some((code) => !known.includes(code));
  return hasOwnBlock ? [today, { version: LAST_RELEASE.version, text, full: true }] : [today];
}
