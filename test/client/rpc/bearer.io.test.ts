import { rmSync, writeFileSync } from 'node:fs';
import type { Socket } from 'node:net';
import { join } from 'node:path';
import { expect, it, onTestFinished, vi } from 'vitest';
import { clientSettings } from '../../../src/client/options.js';
import { bearerSource } from '../../../src/client/rpc/bearer-source.js';
import { loopbackConnector } from '../../../src/client/rpc/bearer.js';
import { newBearerToken } from '../../../src/server/credentials/access/new-token.js';
import { temporaryFolder } from '../../support/cleanup.js';

const { token, hash } = newBearerToken();

it('a token needs TLS unless every endpoint is a loopback address', () => {
  const local = ['127.0.0.1:1', '[::1]:1', 'localhost:1'];
  const endpoints = [...local, 'n1.invalid:1'];
  expect(() => clientSettings({ endpoints, bearerToken: token })).toThrow(/enable TLS to reach n1.invalid:1\.$/);
  expect(() => clientSettings({ endpoints: local, bearerToken: token })).not.toThrow();
  expect(JSON.stringify(clientSettings({ endpoints, bearerToken: token, tls: {} }))).not.toContain(token);
});

it('a token may keep the line ending of the file that it came from', () => {
  const bearerToken = `${token}\r\n`;
  expect(() => clientSettings({ endpoints: ['127.0.0.1:1'], bearerToken })).not.toThrow();
  expect(bearerSource({ bearerToken })?.()).toBe(token);
});

it.each([hash, 17n, `${token}\n${token}`])('a value that is not a token is rejected without being shown', (value) => {
  expect(() => clientSettings({ endpoints: ['127.0.0.1:1'], bearerToken: value as string })).toThrow(
    /^connect: bearerToken must be a token from `fencepost token create`, which starts with fpbt_, or a JSON Web Token\.$/,
  );
});

it('a plaintext connection is closed if its name resolved to another machine', async () => {
  const destroy = vi.fn();
  const socket = { remoteAddress: '192.0.2.1', destroy } as unknown as Socket;
  await expect(loopbackConnector().connect(socket)).rejects.toThrow(/only over TLS or loopback/);
  expect(destroy).toHaveBeenCalled();
});

it('a token file is read again after a second, and its last valid token stays in use', () => {
  vi.useFakeTimers();
  onTestFinished(() => void vi.useRealTimers());
  const bearerTokenFile = join(temporaryFolder(), 'token');
  writeFileSync(bearerTokenFile, token);
  const current = bearerSource({ bearerTokenFile });
  const later = (): string | undefined => {
    vi.advanceTimersByTime(1_000);
    return current?.();
  };
  rmSync(bearerTokenFile);
  expect(later()).toBe(token);
  const next = newBearerToken().token;
  writeFileSync(bearerTokenFile, next.slice(0, 20));
  expect(later()).toBe(token);
  writeFileSync(bearerTokenFile, next);
  expect([current?.(), later()]).toEqual([token, next]);
});
