/** Small elements that several views use. */
import type { Domain } from '../api/types.js';
import { duration, type Label, moment, timeOf, visible } from '../model/format.js';
import type { Problem } from '../model/reads.js';
import { hashOf, type Route } from '../model/route.js';
import { type Child, h } from './dom.js';

/** The digits at the end of a token that are emphasised. The tokens of one cluster share their first digits. */
const TOKEN_TAIL = 6;

export const HELD_TOO_LONG: Label = { text: 'held too long', tone: 'warn' };

export function badge({ text, tone }: Label): Element {
  return h(`span.badge.${tone}`, {}, text);
}

/** Stands for a value that does not exist or is not known. */
export function blank(why?: string): Element {
  return h('span.muted', { title: why }, '–');
}

export function token(digits: string): Element {
  return h('span.token', {}, h('span.muted', {}, digits.slice(0, -TOKEN_TAIL)), digits.slice(-TOKEN_TAIL));
}

/** Shows a string that a client chose. `bdi` keeps its right-to-left letters from reordering the text around it. */
export function userText(text: string): Element {
  return h('bdi', { title: text }, visible(text));
}

export function domainLink(route: Route, domain: string, text = domain): Element {
  return h('a.domain', { href: hashOf({ ...route, domain, at: undefined }), title: domain }, text);
}

export function prefixLink(route: Route, prefix: string, text = prefix): Element {
  return h('a', { href: hashOf({ ...route, prefix }) }, text);
}

export function time(unixMs: number | undefined): Element {
  if (unixMs === undefined) return blank('The time is not known.');
  return h('time', { title: new Date(unixMs).toString() }, moment(unixMs));
}

/** Formats the time from a time of the API to `now`. The node's clock is polled, so fractions of a second are unknown. */
export function elapsed(unixMs: string | undefined, now: number): string | undefined {
  const from = timeOf(unixMs);
  if (from === undefined) return undefined;
  return now - from < 60_000 ? `${Math.max(0, Math.floor((now - from) / 1_000))} s` : duration(now - from);
}

/** Shows the time left of a lease or a cool-down, as the leader measured it at the last read. */
export function timeLeft({ lease, leftMs = 0, coolDownLeftMs = 0 }: Domain, isHeldTooLong = false): Element {
  if (lease === undefined) return coolDownLeftMs > 0 ? h('span', {}, duration(coolDownLeftMs)) : blank();
  if (leftMs === 0) return blank('Only the leader measures the time left.');
  // The leader adds a margin for clock drift, which the holder may not use.
  const left = Math.min(leftMs, lease.ttlMs);
  const share = left / lease.ttlMs;
  // A holder renews when a third of the TTL has passed, so a much lower share means missed renewals.
  const tone = share < 0.2 ? 'bad' : share < 0.5 || isHeldTooLong ? 'warn' : 'good';
  return h('span.left', {}, h(`span.meter.${tone}`, { '--share': share.toFixed(3) }), duration(left));
}

/** Names the state of a domain that has no lease. */
export function vacancy({ coolDownLeftMs = 0, queueLength = 0 }: Domain, isScheduled: boolean): Element {
  if (coolDownLeftMs > 0) return badge({ text: 'cool-down', tone: 'warn' });
  if (isScheduled) return badge({ text: 'between runs', tone: 'plain' });
  return badge({ text: queueLength > 0 ? 'waiters only' : 'no lease', tone: 'plain' });
}

/** One entry of a `dl.facts`. */
export function fact(name: string, ...value: Child[]): Element {
  return h('div', { 'data-key': name }, h('dt', {}, name), h('dd', {}, ...value));
}

export function emptyState(title: string, ...detail: Child[]): Element {
  return h('div.empty', {}, h('strong', {}, title), h('p', {}, ...detail));
}

/** Quotes the node's error as a sentence. */
export function sentence({ message }: Pick<Problem, 'message'>): string {
  return `The node reports: ${message.replace(/\.$/, '')}.`;
}

/** Marks a panel whose last read failed. */
export function staleBadge(stale: boolean): Child {
  return stale && badge({ text: 'stale', tone: 'warn' });
}
