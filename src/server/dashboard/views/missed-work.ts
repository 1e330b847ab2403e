/** The notice about schedules in trouble, and about monitored domains that have exceeded a limit or whose last run is unknown. */
import { missedWorkText } from '../../../base/missed-work.js';
import { duration } from '../model/format.js';
import type { Session } from '../model/session.js';
import { byId, h, render } from './dom.js';
import { domainLink } from './parts.js';

export function renderMissedWork({ cluster: { missedWork }, route }: Session): void {
  byId('missed-work').hidden = missedWork.length === 0;
  const items = missedWork.map((check) =>
    h('li', {}, domainLink(route, check.domain), ` ${missedWorkText(check, duration)}.`),
  );
  render('missed-work-list', ...items);
}
