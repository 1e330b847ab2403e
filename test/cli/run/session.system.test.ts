import { expect, it, vi } from 'vitest';
import type { Io } from '../../../src/cli/io.js';
import { Session, type SessionOptions } from '../../../src/cli/run/session.js';

vi.mock('../../../src/cli/connection/connect-client.js', () => ({ connectClient: () => ({ close: vi.fn() }) }));

it('the signal that ended the command does not skip the release, even if it arrives after the exit', async () => {
  await Session.use({ connection: { bearer: {} } } as SessionOptions, {} as Io, (session) => {
    const skip = vi.fn();
    session.onSignal(skip);
    process.emit('SIGUSR2', 'SIGUSR2');
    expect([session.interrupted.aborted, skip.mock.calls.length]).toEqual([true, 0]);
    process.emit('SIGUSR2', 'SIGUSR2');
    expect(skip).toHaveBeenCalledOnce();
    return Promise.resolve(0);
  });
});
