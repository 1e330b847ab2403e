/**
 * `fencepost-probe /livez|/readyz`, the health check of an image that has no curl: prints what the node in this
 * container answers, and ends with 0 for status 200, else with 1. The engine limits its time.
 */
import { get } from 'node:http';

const address = (process.env['FENCEPOST_HTTP_ADDRESS'] ?? '').replace(/^(0\.0\.0\.0|\[::\]):/, '127.0.0.1:');
get(`http://${address}${process.argv[2] ?? '/livez'}`, { agent: false }, (response) => {
  process.exitCode = response.statusCode === 200 ? 0 : 1;
  response.pipe(process.stdout);
}).on('error', (error) => {
  console.error(`no answer at FENCEPOST_HTTP_ADDRESS (${address}): ${error.message}`);
  process.exitCode = 1;
});
