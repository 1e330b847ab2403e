/** The notice about holders that wait for each other. */
import type { Session } from '../model/session.js';
import { byId, h, render } from './dom.js';
import { domainLink, userText } from './parts.js';

export function renderDeadlocks({ deadlocks: { domains, hasMore }, route }: Session): void {
  byId('deadlocks').hidden = domains.length === 0;
  const items = domains.map(({ name, lease, details: { holderWaitsFor = '' } = {} }) =>
    h(
      'li',
      { 'data-key': name },
      lease === undefined || lease.shared === true ? 'A client' : userText(lease.holder),
      ' holds ',
      domainLink(route, name),
      ' and waits for ',
      holderWaitsFor === '' ? 'a domain under another prefix' : domainLink(route, holderWaitsFor),
    ),
  );
  render('deadlock-list', ...items, hasMore && h('li', {}, 'fencepost list --waiting shows the others.'));
}
