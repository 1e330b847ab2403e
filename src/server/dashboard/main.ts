/** The dashboard's entry point. It connects the URL, the controls and the tab's visibility to a session, and draws it. */
import { LIST_SORTS } from '../../base/list-query.js';
import { loadBearerToken, saveBearerToken } from './bearer-token.js';
import { hashOf, parseRoute } from './model/route.js';
import { Session } from './model/session.js';
import { leaderOf } from './model/cluster.js';
import { loadPages, savePages } from './saved-pages.js';
import { renderCharts, trackChartPointer } from './views/charts.js';
import { renderCluster } from './views/cluster.js';
import { renderDeadlocks } from './views/deadlocks.js';
import { byId, render } from './views/dom.js';
import { renderDomain } from './views/domain.js';
import { renderFeed } from './views/feed.js';
import { renderGroup } from './views/group.js';
import { renderLeases } from './views/leases.js';
import { renderMissedWork } from './views/missed-work.js';
import { sentence, userText } from './views/parts.js';
import { renderSchedules } from './views/schedules.js';
import { fillWhoHeld, placeWhoHeld, submitWhoHeld } from './views/who-held.js';

/** The page is drawn at most this often, however many events arrive. */
const DRAW_EVERY_MS = 100;
const TYPING_PAUSE_MS = 250;
const PLAINTEXT = 'This connection is not encrypted, so the page sends no token. Use https, or a tunnel to localhost.';

const prefix = byId('prefix') as HTMLInputElement;
const contains = byId('contains') as HTMLInputElement;
const heldBy = byId('held-by') as HTMLInputElement;
const waiting = byId('waiting') as HTMLInputElement;
const sort = byId('sort') as HTMLSelectElement;
const filters = byId('filters');
const bearer = byId('bearer') as HTMLInputElement;
// The node would reject a token that arrives in plaintext, but by then it has crossed the network.
bearer.disabled = !isSecureContext;

let drawTimer: number | undefined;
let drawnAt = -Infinity;
let typingTimer: number | undefined;
/** Whether the panel must be scrolled into view. It has its full height only once its data has arrived. */
let mustReveal = parseRoute(location.hash).domain !== '';
let bearerToken = loadBearerToken();
let session = openSession();

function openSession(): Session {
  const opened = new Session(bearerToken, parseRoute(location.hash), loadPages(), changed);
  if (!document.hidden) opened.resume();
  return opened;
}

function changed(): void {
  drawTimer ??= setTimeout(draw, drawnAt + DRAW_EVERY_MS - performance.now());
}

function draw(): void {
  clearTimeout(drawTimer);
  drawTimer = undefined;
  drawnAt = performance.now();
  const { status, activity, denial } = session.cluster;
  const hasToken = bearerToken !== undefined;
  render('principal', denial === undefined && status?.caller !== undefined && userText(status.caller.principal));
  byId('sign-out').hidden = !hasToken;
  byId('dashboard').hidden = denial !== undefined || status === undefined;
  if (denial !== undefined) {
    render('health');
    render('banner');
    // A visitor who has presented nothing has made no mistake.
    const error = (hasToken || denial.code === 'permission_denied') && sentence(denial);
    render('sign-in-error', isSecureContext ? error : PLAINTEXT);
    if (byId('sign-in').hidden !== false) {
      byId('sign-in').hidden = false;
      bearer.focus();
    }
    return;
  }
  byId('sign-in').hidden = true;
  renderCluster(session.cluster, session.deadlocks.domains.length > 0);
  renderDeadlocks(session);
  renderMissedWork(session);
  if (status !== undefined && activity !== undefined) renderCharts(status.nodeId, leaderOf(status), activity);
  renderDomain(session);
  renderGroup(session);
  renderSchedules(session);
  renderLeases(session);
  renderFeed(session);
  savePages(session.pages);
  const { selection } = session;
  if (mustReveal && selection !== undefined && (selection.domain ?? selection.problem) !== undefined) {
    mustReveal = false;
    byId('domain').scrollIntoView({ block: 'start' });
  }
}

function revealPanel(): void {
  mustReveal = true;
  draw();
  byId('domain-name').focus({ preventScroll: true });
}

function followUrl(): void {
  const route = parseRoute(location.hash);
  const before = session.route;
  prefix.value = route.prefix;
  contains.value = route.contains;
  heldBy.value = route.principal ?? '';
  waiting.checked = route.waiting === true;
  sort.value = route.sort ?? '';
  // A phone must show why the table lacks some domains.
  if (waiting.checked || [prefix, contains, heldBy, sort].some(({ value }) => value !== ''))
    filters.ariaExpanded = 'true';
  fillWhoHeld(route);
  session.navigate(route);
  if (route.domain === before.domain && route.at === before.at) return;
  // The focus moves to the panel that opened, or back to the row that opened it.
  if (route.domain !== '') revealPanel();
  else {
    draw();
    const links = [...byId('lease-rows').querySelectorAll('a')];
    (links.find((link) => link.title === before.domain) ?? byId('leases')).focus();
  }
}

function search(): void {
  clearTimeout(typingTimer);
  const route = {
    ...session.route,
    prefix: prefix.value.trim(),
    contains: contains.value.trim(),
    principal: heldBy.value.trim() || undefined,
    waiting: waiting.checked || undefined,
    sort: LIST_SORTS.find((each) => each === sort.value),
  };
  history.replaceState(null, '', hashOf(route));
  session.navigate(route);
}

function onClick(id: string, listener: () => void): void {
  byId(id).addEventListener('click', listener);
}

addEventListener('hashchange', followUrl);
document.addEventListener('visibilitychange', () => {
  if (document.hidden) session.pause();
  else session.resume();
});
document.addEventListener('keydown', (event) => {
  if (event.isComposing || event.ctrlKey || event.metaKey || event.altKey) return;
  if (event.key === 'Escape' && session.route.domain !== '') {
    // The key would also empty a search field.
    event.preventDefault();
    location.hash = hashOf({ ...session.route, domain: '' });
  }
  if (event.key !== '/' || event.target instanceof HTMLInputElement) return;
  event.preventDefault();
  filters.ariaExpanded = 'true';
  contains.focus();
});
filters.addEventListener('click', () => {
  filters.ariaExpanded = String(filters.ariaExpanded !== 'true');
});
for (const control of [waiting, sort]) control.addEventListener('change', search);
for (const input of [prefix, contains, heldBy]) {
  input.addEventListener('input', () => {
    clearTimeout(typingTimer);
    typingTimer = setTimeout(search, TYPING_PAUSE_MS);
  });
  input.addEventListener('change', search);
}
byId('sign-in').addEventListener('submit', (event) => {
  event.preventDefault();
  if (bearer.disabled) return;
  bearerToken = bearer.value.trim();
  saveBearerToken(bearerToken);
  bearer.value = '';
  session = openSession();
});
byId('who-held').addEventListener('submit', (event) => {
  event.preventDefault();
  // The same question again changes no URL.
  if (submitWhoHeld(session.route) === hashOf(session.route)) revealPanel();
});
onClick('sign-out', () => {
  saveBearerToken(undefined);
  // A reload also removes the data that the token gave access to.
  location.reload();
});
onClick('previous', () => {
  session.previousPage();
});
onClick('next', () => {
  session.nextPage();
});
onClick('scan', () => {
  session.toggleScan();
});
onClick('only-losses', () => {
  session.showOnlyLosses(session.losses === undefined);
  draw();
});
onClick('pause', () => {
  byId('pause').ariaPressed = String(byId('pause').ariaPressed !== 'true');
  draw();
});
placeWhoHeld();
trackChartPointer(changed);
followUrl();
