/** Lets a test of a page's examples also run those that a release has published. */
import type { Row } from '../../support/gate.js';
import { blocksIn, placeIn, readPlace } from '../../support/snippets.js';
import { releasedFiles } from './history.js';
import { isBefore, type Release, RELEASES } from './releases.js';

export const TODAY = 'today';

/** The text of a page in one version. Only the full run has the released ones. */
export interface Edition extends Row {
  /** A release's version, or {@link TODAY}. */
  readonly version: string;
  readonly text: string;
}

/** A page with examples in four languages is asked for four times, and each read starts git. */
const releasedPages = new Map<string, string>();

/**
 * Where the examples of a released page are today, if that page has been split or merged. A place is a page, or a page and one
 * of its headings after ` # `.
 */
const PLACES: Readonly<Record<string, readonly string[]>> = {
  'docs/guards/mysql-orms.md': ['docs/guards/orms.md'],
  'docs/guards/other-issuers.md': ['docs/guides/coming-from.md # Take the token from etcd'],
  'docs/guides/one-job-per-key.md': [
    'docs/guides/one-job-per-key.md',
    'examples/asynq/README.md # Rules for asynq',
    'examples/celery/README.md # Rules for Celery',
  ],
  'docs/guides/services.md': ['docs/guides/services.md # Example'],
  'docs/guides/spring.md': ['docs/guides/spring.md', 'examples/spring/README.md'],
  'docs/start/grpc.md': ['examples/grpc/README.md'],
  'docs/guides/migrations.md': [
    'docs/guides/migrations.md',
    'docs/python/django.md',
    'docs/python/sqlalchemy.md # Alembic',
    'examples/typeorm/README.md',
    'docs/test-your-application.md # Tests that roll back',
  ],
};

/** The pages have been split and merged in this way since 0.7.0. */
async function releasedText(release: Release, page: string): Promise<string> {
  const places = isBefore(release.version, '0.7.0') ? [page] : (PLACES[page] ?? [page]);
  const files = await releasedFiles(release, ...places.map((place) => place.split(' # ')[0] ?? place));
  return places.map((place) => placeIn(place, (path) => files.get(path) ?? '')).join('\n');
}

/**
 * Returns today's text, and then the page of each release that has a block in `languages` which no later one has. `page` is the
 * path in those releases.
 */
export async function editionsOf(page: string, ...languages: readonly string[]): Promise<Edition[]> {
  const parts = (PLACES[page] ?? [page]).map(readPlace);
  const editions: Edition[] = [{ version: TODAY, text: parts.join('\n') }];
  for (const release of RELEASES.toReversed()) {
    const key = `${release.commit}:${page}`;
    const text = releasedPages.get(key) ?? (await releasedText(release, page));
    releasedPages.set(key, text);
    const known = editions.flatMap((edition) => blocksIn(edition.text, ...languages));
    const hasOwnBlock = blocksIn(text, ...languages).some((code) => !known.includes(code));
    if (hasOwnBlock) editions.push({ version: release.version, text, full: true });
  }
  return editions;
}
