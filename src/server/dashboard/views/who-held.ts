/** The form that asks who held a domain at a time. The domain's panel shows the result. */
import { clock } from '../model/format.js';
import { localMinute, readingsOf } from '../model/local-time.js';
import { hashOf, type Route } from '../model/route.js';
import { byId, h, render } from './dom.js';

const domainField = byId('asked-domain') as HTMLInputElement;
const timeField = byId('asked-time') as HTMLInputElement;

/** Moves the form below the leases on a phone. CSS could move it too, but the Tab key would not follow. */
export function placeWhoHeld(): void {
  const phone = matchMedia('(width < 700px)');
  const place = (): void => {
    byId(phone.matches ? 'cluster-facts' : 'domain').before(byId('who-held'));
  };
  phone.addEventListener('change', place);
  place();
}

/** Copies the selection into the form. */
export function fillWhoHeld({ domain, at }: Route): void {
  if (domain !== '') domainField.value = domain;
  if (at !== undefined || timeField.value === '') timeField.value = localMinute(at ?? Date.now());
  render('asked-zone', new Intl.DateTimeFormat().resolvedOptions().timeZone);
  render('asked-error');
}

/** Opens the domain at the time in the form and returns that fragment, or says why the time cannot be used. */
export function submitWhoHeld(route: Route): string | undefined {
  const hashAt = (at: number): string => hashOf({ ...route, domain: domainField.value.trim(), at });
  const link = (at: number): Element => h('a', { href: hashAt(at) }, clock(at));
  const [first, second] = readingsOf(timeField.value);
  if (first === undefined)
    render('asked-error', 'The clocks skipped this time on that day. Choose an earlier or a later one.');
  else if (second !== undefined)
    render('asked-error', 'This time occurred twice on that day. Choose ', link(first), ' or ', link(second), '.');
  else {
    render('asked-error');
    location.hash = hashAt(first);
    return hashAt(first);
  }
  return undefined;
}
