/** Everything that the page knows under one credential, and the loops that keep it current. */
import { Api } from '../api/client.js';
import { Cluster } from './cluster.js';
import { Deadlocks } from './deadlocks.js';
import { Feed } from './feed.js';
import { Follower } from './follower.js';
import { Group, groupOf } from './group.js';
import { History } from './history.js';
import { LeasePage } from './lease-page.js';
import { Losses } from './losses.js';
import { disjoint } from './prefixes.js';
import type { Source } from './reads.js';
import { hasFilters, type Route } from './route.js';
import { Schedules } from './schedules.js';
import { Selection } from './selection.js';
import { Task } from './task.js';

const SEARCH_PARTS = ['prefix', 'contains', 'principal', 'waiting', 'sort'] as const;

/** The state of the page. It makes calls only between {@link resume} and {@link pause}. */
export class Session {
  readonly cluster: Cluster;
  readonly deadlocks: Deadlocks;
  route: Route;
  page: LeasePage;
  selection: Selection | undefined;
  schedules: Schedules;
  /** The schedule of the selected domain is read by itself, because `schedules` may not cover it. */
  selectedSchedules: Schedules | undefined;
  group: Group | undefined;
  feed = new Feed();
  follower: Follower;
  /** Set while the feed shows only losses. */
  losses: Losses | undefined;
  /** The `after` of each page before the current one. */
  earlierPages: string[] = [];
  readonly #api: Api;
  readonly #source: Source;
  readonly #changed: () => void;
  readonly #tasks = {
    cluster: new Task(),
    deadlocks: new Task(),
    page: new Task(),
    selection: new Task(),
    history: new Task(),
    follower: new Task(),
    losses: new Task(),
    group: new Task(),
    schedules: new Task(),
    selectedSchedules: new Task(),
  };
  readonly #readablePrefixes = (): readonly string[] => this.cluster.status?.caller?.readablePrefixes ?? [''];
  /** The reads wait for the first status, so that a visitor without a token causes only one denial. */
  #state: 'paused' | 'starting' | 'running' = 'paused';

  #savedPages: readonly string[] | undefined;

  /** Calls `changed` whenever the state may have changed. `pages` are the {@link pages} of an earlier session. */
  constructor(bearerToken: string | undefined, route: Route, pages: readonly string[], changed: () => void) {
    this.#savedPages = pages;
    this.#api = new Api(bearerToken);
    this.cluster = new Cluster(this.#api, changed);
    this.#source = { api: this.#api, freshness: () => this.cluster.freshness };
    this.deadlocks = new Deadlocks(this.#api, this.#readablePrefixes);
    this.schedules = new Schedules(this.#api, route.prefix, this.#readablePrefixes);
    this.#changed = changed;
    this.route = route;
    this.page = new LeasePage(this.#source, { ...route, after: '' });
    this.follower = this.#select();
  }

  /** The prefix that the page reads. Without one in the route, it is the first that the principal may read. */
  get prefix(): string {
    return this.route.prefix || (this.cluster.status?.caller?.readablePrefixes?.[0] ?? '');
  }

  /** The `after` of each page up to the current one. */
  get pages(): readonly string[] {
    return this.#savedPages ?? [...this.earlierPages, this.page.query.after];
  }

  resume(): void {
    if (this.#state !== 'paused' || this.cluster.denial !== undefined) return;
    this.#state = 'starting';
    this.#tasks.cluster.start(this.cluster, () => {
      if (this.prefix !== this.page.query.prefix) this.navigate(this.route);
      if (this.cluster.denial !== undefined) this.pause();
      else if (this.#state === 'starting' && this.cluster.status !== undefined) {
        this.#state = 'running';
        if (this.#savedPages === undefined) this.#runPage();
        else this.#restorePages(this.#savedPages);
        this.#runSelection();
        this.#runLosses();
        this.#runGroup();
        this.#runSchedules();
        this.#tasks.deadlocks.start(this.deadlocks, this.#changed);
      }
      this.#changed();
    });
  }

  pause(): void {
    this.#state = 'paused';
    for (const task of Object.values(this.#tasks)) task.stop();
  }

  navigate(route: Route): void {
    const before = this.route;
    this.route = route;
    const moved = this.prefix !== this.page.query.prefix;
    const isNewSearch = SEARCH_PARTS.some((part) => route[part] !== before[part]);
    if (isNewSearch) this.#savedPages = undefined;
    if (moved || isNewSearch) this.firstPage();
    if (route.domain !== before.domain || route.at !== before.at || (route.domain === '' && moved)) {
      this.follower = this.#select();
      this.#runSelection();
      this.showOnlyLosses(this.losses !== undefined);
    }
    if (groupOf(route) !== groupOf(before)) this.#runGroup();
    if (route.prefix !== before.prefix) this.#runSchedules();
    this.#changed();
  }

  firstPage(): void {
    this.earlierPages = [];
    this.#showPage('');
  }

  nextPage(): void {
    if (this.page.next === '') return;
    this.earlierPages.push(this.page.query.after);
    this.#showPage(this.page.next);
  }

  previousPage(): void {
    const after = this.earlierPages.pop();
    if (after !== undefined) this.#showPage(after);
  }

  /** Stops a running scan, continues a stopped one, or repeats a finished one. */
  toggleScan(): void {
    if (this.page.scan === 'done') {
      this.firstPage();
      return;
    }
    this.page.scan = this.page.scan === 'running' ? 'stopped' : 'running';
    this.#runPage();
    this.#changed();
  }

  /** Switches the feed between all events and the losses. Only the losses need the history. */
  showOnlyLosses(only: boolean): void {
    const { domain } = this.route;
    this.losses = only ? new Losses(this.#api, domain === '' ? { prefix: this.prefix } : { domain }) : undefined;
    this.#runLosses();
  }

  /** This waits for the first status, which tells which prefixes the table covers. */
  #restorePages(pages: readonly string[]): void {
    this.#savedPages = undefined;
    this.earlierPages = pages.slice(0, -1);
    this.#showPage(pages.at(-1) ?? '');
  }

  #showPage(after: string): void {
    const { route } = this;
    const searchesAll = route.prefix === '' && (route.contains !== '' || hasFilters(route));
    const prefixes = searchesAll ? disjoint(this.#readablePrefixes()) : undefined;
    this.page = new LeasePage(this.#source, { ...route, prefix: this.prefix, prefixes, after });
    this.#runPage();
    this.#changed();
  }

  /** Replaces the selection and the feed. Returns the watch that keeps both current. */
  #select(): Follower {
    const { domain, at } = this.route;
    const selection = domain === '' ? undefined : new Selection(this.#source, new History(this.#api, domain, at));
    const feed = new Feed();
    this.selection = selection;
    // A name sorts before all longer names that start with it, so one page is enough.
    this.selectedSchedules = selection && new Schedules(this.#api, domain, this.#readablePrefixes, 1);
    this.feed = feed;
    return new Follower(this.#api, selection?.name ?? this.prefix, {
      events: (events) => {
        for (const event of events) {
          if (selection?.covers(event) === false) continue;
          selection?.history.invalidate();
          feed.add(event);
        }
        this.#changed();
      },
      gap: () => {
        selection?.history.invalidate();
        feed.gap();
      },
    });
  }

  #runPage(): void {
    if (this.#state !== 'running') return;
    this.#tasks.page.start(this.page, () => {
      for (const { lease } of this.page.rows ?? []) if (lease !== undefined) this.feed.learn(lease);
      this.#changed();
    });
  }

  #runLosses(): void {
    if (this.losses === undefined) this.#tasks.losses.stop();
    else if (this.#state === 'running') this.#tasks.losses.start(this.losses, this.#changed);
  }

  #runGroup(): void {
    const name = groupOf(this.route);
    if (name !== this.group?.name) this.group = name === undefined ? undefined : new Group(this.#source, name);
    if (this.group === undefined) this.#tasks.group.stop();
    else if (this.#state === 'running') this.#tasks.group.start(this.group, this.#changed);
  }

  #runSchedules(): void {
    const { prefix } = this.route;
    if (prefix !== this.schedules.prefix) this.schedules = new Schedules(this.#api, prefix, this.#readablePrefixes);
    if (this.#state === 'running') this.#tasks.schedules.start(this.schedules, this.#changed);
  }

  #runSelection(): void {
    if (this.#state !== 'running') return;
    this.#tasks.follower.start(this.follower, this.#changed);
    if (this.selectedSchedules === undefined) this.#tasks.selectedSchedules.stop();
    else this.#tasks.selectedSchedules.start(this.selectedSchedules, this.#changed);
    if (this.selection === undefined) {
      this.#tasks.selection.stop();
      this.#tasks.history.stop();
    } else {
      this.#tasks.selection.start(this.selection, this.#changed);
      this.#tasks.history.start(this.selection.history, this.#changed);
    }
  }
}
