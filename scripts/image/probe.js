/**
 * `fencepost-probe /livez|/readyz`: the health check for the image, which has no curl. It prints the response of the
 * node in this container, and exits with 0 for status 200 and with 1 otherwise. The container engine sets the timeout.
 */
import { get } from 'node:http';

const variable = process.env['FENCEPOST_METRICS_ADDRESS']?.trim()
  ? 'FENCEPOST_METRICS_ADDRESS'
  : 'FENCEPOST_HTTP_ADDRESS';
const address = (process.env[variable] ?? '').replace(/^(0\.0\.0\.0|\[::\]):/, '127.0.0.1:');
get(`http://${address}${process.argv[2] ?? '/livez'}`, { agent: false }, (response) => {
  process.exitCode = response.statusCode === 200 ? 0 : 1;
  response.pipe(process.stdout);
}).on('error', (error) => {
  console.error(`no response from ${variable} (${address}): ${error.message}`);
  process.exitCode = 1;
});
