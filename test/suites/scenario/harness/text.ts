/**
 * Parses and formats the notations of scenario files:
 * - member: `A`, or `A2` for its second data directory
 * - position: `3@2` (index@term)
 * - configuration: `{A,B}->{B,C} learners {D}`
 * - log: `[1 1:x 2:{A,B,C}]` (term, then payload; a bare term is a no-op)
 */
import type { DirectoryId, NodeId } from '../../../../src/base/ids.js';
import type { Configuration, Entry, Member, Message, Position, Roster } from '../../../../src/core/raft/types.js';
import { encodeConfiguration } from '../../../../src/wire/record/cluster.js';

/** Returns the member `name` with its data directory number `generation`. The initial directory is 1. */
export function member(name: string, generation = 1): Member {
  const directory = (name.charCodeAt(0) * 256 + generation).toString(16).padStart(32, '0');
  return { node: name as NodeId, directory: directory as DirectoryId };
}

/** Formats `A`, or `A2` for the second directory. A directory that {@link member} did not create gets no number. */
export function memberText(m: Member): string {
  const made = Number.parseInt(m.directory, 16);
  const generation = made > 0xffff ? 1 : made % 256;
  return generation === 1 ? m.node : m.node + String(generation);
}

/** Parses `A` or `A2`. */
export function parseMember(text: string): Member {
  const match = /^([A-Z])(\d?)$/.exec(text);
  if (match === null) throw new Error(`not a member: ${text}`);
  return member(match[1] ?? '', match[2] === '' ? 1 : Number(match[2]));
}

function parseMembers(text: string): Member[] {
  const inner = text.replace(/^\{|\}$/g, '');
  return inner === '' ? [] : inner.split(',').map(parseMember);
}

/** Parses `{A,B,C}` or `{A,B,C}->{C,D,E}` (outgoing, then incoming voters), optionally followed by ` learners {F}`. */
export function parseConfiguration(text: string): Configuration {
  const match = /^(\{[^}]*\})(?:->(\{[^}]*\}))?(?: ?learners ?(\{[^}]*\}))?$/.exec(text);
  if (match === null) throw new Error(`not a configuration: ${text}`);
  const [, first = '', second, learners = '{}'] = match;
  const outgoing = second === undefined ? [] : parseMembers(first);
  return { voters: parseMembers(second ?? first), outgoing, learners: parseMembers(learners), addresses: [] };
}

/** Returns `now` after a change: `+D` or `-C` for voters, `learner+D`, or a whole configuration. */
export function parseChange(now: Roster, text: string): Roster {
  if (text.startsWith('{')) return parseConfiguration(text);
  const match = /^(learner)?([+-])(.*)$/.exec(text);
  if (match === null) throw new Error(`not a change: ${text}`);
  const [, learner, sign, name = ''] = match;
  const named = parseMember(name);
  const others = (members: readonly Member[]): Member[] => members.filter((each) => memberText(each) !== name);
  const [voters, learners] = [others(now.voters), others(now.learners)];
  if (sign === '+') (learner === undefined ? voters : learners).push(named);
  return { voters, learners, addresses: [] };
}

function membersText(members: readonly Member[]): string {
  return `{${members.map(memberText).join(',')}}`;
}

/** The inverse of {@link parseConfiguration}. */
export function configurationText(c: Configuration): string {
  const joint = c.outgoing.length > 0 ? `${membersText(c.outgoing)}->` : '';
  const learners = c.learners.length > 0 ? `learners${membersText(c.learners)}` : '';
  return joint + membersText(c.voters) + learners;
}

/** Encodes a client command as payload bytes. Scenario payloads are ASCII words. */
export function payloadOf(text: string): Uint8Array {
  return Uint8Array.from(text, (letter) => letter.charCodeAt(0));
}
export function payloadText(payload: Uint8Array): string {
  return String.fromCharCode(...payload);
}

/** Formats an entry's content: '' for a no-op, else the command or configuration. Term and content define equality. */
export function contentText(entry: Entry): string {
  if (entry.configuration !== undefined) return configurationText(entry.configuration);
  return payloadText(entry.payload);
}

/** Formats the payload of an entry. */
export type Content = (entry: Entry) => string;

/** Parses `[1 1:x 2:{A,B}]` as the entries that follow index `previous`. */
export function parseLog(text: string, previous: number): Entry[] {
  const inner = text.replace(/^\[|\]$/g, '').trim();
  return (inner === '' ? [] : inner.split(' ')).map((word, at): Entry => {
    const [term = '', content] = word.split(/:(.*)/);
    const base = { index: previous + 1 + at, term: Number(term), payload: new Uint8Array() };
    if (content === undefined) return { ...base, kind: 'noop' };
    if (content.startsWith('{')) {
      const configuration = parseConfiguration(content);
      return { ...base, kind: 'configuration', payload: encodeConfiguration(configuration), configuration };
    }
    return { ...base, kind: 'command', payload: payloadOf(content) };
  });
}

/** The inverse of {@link parseLog}. Long logs are not abbreviated, because a trace must be complete. */
export function logText(entries: readonly Entry[], content: Content = contentText): string {
  return `[${entries.map((e) => (e.kind === 'noop' ? String(e.term) : `${e.term}:${content(e)}`)).join(' ')}]`;
}

/** `index@term`. */
export function positionText(p: Position): string {
  return `${p.index}@${p.term}`;
}
/** The inverse of {@link positionText}. */
export function parsePosition(text: string): Position {
  const match = /^(\d+)@(\d+)$/.exec(text);
  if (match === null) throw new Error(`not a position: ${text}`);
  return { index: Number(match[1]), term: Number(match[2]) };
}

/** Short names of the messages. */
export const KINDS: Readonly<Record<Message['type'], string>> = {
  preVote: 'PV',
  preVoteReply: 'PVr',
  vote: 'RV',
  voteReply: 'RVr',
  append: 'AE',
  appendReply: 'AEr',
  heartbeat: 'HB',
  heartbeatReply: 'HBr',
  installSnapshot: 'IS',
  timeoutNow: 'TN',
  notMember: 'NM',
};

function bodyText(m: Message, content: Content): string {
  switch (m.type) {
    case 'preVote':
      return `last ${positionText(m.last)}`;
    case 'vote':
      return `last ${positionText(m.last)}${m.transfer ? ' transfer' : ''}`;
    case 'preVoteReply':
    case 'voteReply':
      return m.granted ? 'yes' : 'no';
    case 'append':
      return `prev ${positionText(m.prev)} ${logText(m.entries, content)} commit ${m.commit}`;
    case 'appendReply':
      return m.result.type === 'matched' ? `proved ${m.result.index}` : `conflict hint ${positionText(m.result.hint)}`;
    case 'heartbeat':
      return `round ${m.round} commit ${m.commit}`;
    case 'heartbeatReply':
      return `round ${m.round}`;
    case 'installSnapshot':
      return positionText(m.meta);
    case 'timeoutNow':
    case 'notMember':
      return '';
  }
}

/** Formats a message as one line: `A>B AE t1 prev 1@1 [1:x] commit 1`. */
export function messageText(m: Message, content: Content = contentText): string {
  return `${memberText(m.from)}>${memberText(m.to)} ${KINDS[m.type]} t${m.term} ${bodyText(m, content)}`.trimEnd();
}
