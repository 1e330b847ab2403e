/**
 * Verifies webhooks, and appends each id once to a file. After SIGUSR2, it dies between an append and its response.
 * After SIGHUP, it asks the next request for a pause, and then prints how many requests it had to reject.
 */
import { appendFileSync, readFileSync } from 'node:fs';
import { createServer } from 'node:http';
import { createRequire } from 'node:module';
import { join } from 'node:path';
import process from 'node:process';
import { setTimeout } from 'node:timers';

const [port, file] = process.argv.slice(2);
const { Webhook } = createRequire(join(import.meta.dirname, '../../support/third-party/package.json'))(
  'standardwebhooks',
);
const webhook = new Webhook(process.env.FENCEPOST_WEBHOOK_SECRET);
const taken = new Set(readFileSync(file, 'utf8').match(/^\S+/gm));
let dying = false;
process.on('SIGUSR2', () => (dying = true));

const THROTTLE_MS = 2_000;
/** @type {{ rejected: number } | undefined} */
let throttling;
process.on('SIGHUP', () => (throttling = { rejected: 0 }));

function endThrottling() {
  process.stdout.write(`throttled ${throttling?.rejected}\n`);
  throttling = undefined;
}

createServer((request, response) => {
  let body = '';
  request.setEncoding('utf8').on('data', (chunk) => (body += chunk));
  request.on('end', () => {
    // A wrong signature ends the process, which fails the test.
    webhook.verify(body, request.headers);
    if (throttling !== undefined) {
      if (throttling.rejected++ === 0) setTimeout(endThrottling, THROTTLE_MS);
      response.writeHead(429, { 'retry-after': '3' }).end();
      return;
    }
    const id = request.headers['webhook-id'];
    if (taken.has(id)) process.stdout.write('duplicate\n');
    else appendFileSync(file, `${id} ${body}\n`);
    taken.add(id);
    if (dying) process.kill(process.pid, 'SIGKILL');
    response.end();
  });
}).listen(Number(port), '127.0.0.1', () => process.stdout.write('listening\n'));
