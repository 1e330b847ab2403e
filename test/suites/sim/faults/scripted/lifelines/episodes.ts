/** The rows of the failure table in docs/guides/takeover.md. Each episode has a healthy cluster and a new route. */
import type { Domain } from '../../../../../../src/base/ids.js';
import { LIFELINE_BEAT_MS } from '../../../../../../src/base/protocol-times.js';
import { FIRST_MESSAGE_MS } from '../../../clients/lifeline.js';
import type { SimMember } from '../../../member.js';
import { between, chance, pick } from '../../../random.js';
import { SimProxy } from '../../../rpc/proxy.js';
import type { Stage } from '../stage.js';
import type { Route } from './route.js';

type Episode = (stage: Stage, route: Route, leader: SimMember) => Promise<void>;

/** The interval between the closes of a slowly failing proxy. The rules tolerate up to 100 ms. */
const CLOSE_EVERY_MS = 80;

/** The episodes by the names of their coverage counters. */
export const EPISODES: Readonly<Record<string, Episode>> = {
  async 'lifeline of a killed holder'(stage, route, leader) {
    const [holder] = await Promise.all([route.holder(), route.witness()]);
    await holder.hold(stage.request({ domain: `${route.name}/plain` as Domain }));
    // This grant is in flight at the death, and may be applied only after the report.
    const resume = stage.stall(stage.others(leader));
    stage.begin(holder.hold(route.request(holder)));
    await stage.wait(between(stage.random, 0, 10));
    holder.stop();
    stage.world.scheduler.after(between(stage.random, 0, 300), resume);
    await route.expectEnded(holder);
  },

  async 'lifeline with a late witness'(stage, route) {
    const holder = await route.holder();
    holder.stop();
    await route.expectKept();
    const brief = await route.witness();
    await stage.wait(route.graceMs / 2);
    brief.stop();
    await stage.wait(between(stage.random, 0, 100));
    await route.witness();
    await route.expectEnded(holder);
  },

  async 'lifeline behind a failed sidecar'(stage, route) {
    const [holder] = await Promise.all([route.holder(), route.witness()]);
    holder.proxy.state = 'down';
    holder.proxy.reset();
    await route.expectEnded(holder);
    holder.proxy.state = 'up';
    await stage.wait(300);
  },

  async 'lifeline of a paused holder'(stage, route) {
    const member = stage.other();
    const [holder] = await Promise.all([route.holder({ firstNode: member.node }), route.witness()]);
    holder.halt('stopped');
    const fault = pick(stage.random, ['keepalive', 'stop', 'kill']);
    if (fault === 'keepalive') holder.proxy.reset(true);
    else if (fault === 'stop') member.stop();
    else {
      member.kill({ lose: 'none', inFlight: 'lost' });
      member.start();
    }
    await route.expectKept();
  },

  async 'lifeline at a frozen node'(stage, route, leader) {
    const member = followerOr(stage, leader);
    const holder = await route.holder({ firstNode: member.node });
    holder.lifeline.onBreak = holder.halt.bind(holder, 'stopped');
    member.pause();
    if (chance(stage.random, 500)) member.machine.sleep();
    await stage.until(() => !holder.lifeline.confirmed);
    await stage.settle();
    member.machine.wake();
    member.resume();
    await route.witness();
    await route.expectKept();
  },

  async 'lifeline opened at a frozen node'(stage, route) {
    const { members } = stage.world;
    const holder = await route.holder();
    // The node ends the stream at its next message. After a break, the next attempt would pardon its own report.
    for (const { machine } of members) machine.jumpWall(LIFELINE_BEAT_MS);
    await new Promise<void>((resolve) => (holder.lifeline.onRequest = resolve));
    for (const member of members) member.pause();
    // The client has given up by then, and has not tried again.
    await stage.wait(FIRST_MESSAGE_MS + 50);
    holder.halt('stopped');
    await stage.settle();
    for (const member of members) member.resume();
    await route.witness();
    await route.expectKept();
  },

  async 'lifeline reported late'(stage, route, leader) {
    const member = followerOr(stage, leader);
    const [holder] = await Promise.all([
      route.holder({ firstNode: member.node }),
      route.witness({ firstNode: leader.node }),
    ]);
    member.pause();
    holder.proxy.reset();
    await stage.wait(between(stage.random, 800, 2_000));
    if (member !== leader) {
      // The holder has reconnected to another node, and cannot do so again.
      holder.halt('stopped');
      if (chance(stage.random, 400)) await stage.transferLeadership(leader, stage.other(leader, member));
    }
    member.resume();
    await route.expectKept();
  },

  async 'lifeline that cannot reopen'(_, route) {
    const [holder] = await Promise.all([route.holder(), route.witness()]);
    holder.proxy.state = 'full';
    holder.proxy.reset();
    await route.expectKept();
  },

  async 'lifelines behind a failed proxy'(stage, route, leader) {
    const proxy = new SimProxy();
    const member = followerOr(stage, leader);
    await Promise.all([route.holder({ proxy }), route.holder({ proxy, firstNode: member.node })]);
    await stage.settle();
    // A frozen node cannot tell the leader that its witness is gone.
    if (member !== leader && chance(stage.random, 500)) member.pause();
    proxy.state = 'down';
    proxy.reset();
    await route.expectKept();
    member.resume();
    proxy.state = 'up';
    await route.expectKept();
  },

  async 'lifelines closed one by one'(stage, route) {
    const proxy = new SimProxy();
    await Promise.all(Array.from({ length: 16 }, () => route.holder({ proxy })));
    for (const client of route.clients) client.halt('stopped');
    for (const close of proxy.drop()) {
      close();
      await stage.wait(CLOSE_EVERY_MS);
    }
    await route.expectKept();
  },

  async 'lifelines behind a restarted proxy'(stage, route) {
    const proxy = new SimProxy();
    const [holder] = await Promise.all([route.holder({ proxy }), route.witness({ proxy })]);
    holder.halt('stopped');
    // The report of the paused holder comes before or after the survivor's return.
    const lateMs = pick(stage.random, [0, 700]);
    for (const close of proxy.drop()) stage.world.scheduler.after(between(stage.random, 0, lateMs), close);
    await stage.wait(lateMs);
    await route.expectKept();
  },

  async 'lifeline at a stalled leader'(stage, route, leader) {
    const { members } = stage.world;
    const [holder] = await Promise.all([route.holder(), route.witness({ firstNode: leader.node })]);
    holder.proxy.state = 'down';
    holder.proxy.reset();
    await stage.wait(250);
    // All processes stall, as on one host. Running followers would elect another leader.
    holder.halt('stopped');
    holder.proxy.state = 'up';
    // One long stall would end the term, and with it the suspicion.
    for (let stalls = 0; stalls < 3; stalls++) {
      for (const member of members) member.pause();
      await stage.wait(route.graceMs / 3);
      for (const member of members) member.resume();
      await stage.settle();
    }
    holder.resume('stopped');
    await route.expectKept();
  },

  async 'lifeline id known to another principal'(_, route) {
    const [holder] = await Promise.all([route.holder({}, true), route.witness()]);
    holder.halt('stopped');
    (await route.witness({ id: holder.lifeline.id })).stop();
    await route.expectKept();
  },
};

function followerOr(stage: Stage, leader: SimMember): SimMember {
  return stage.world.members.length > 1 ? stage.other(leader) : leader;
}
