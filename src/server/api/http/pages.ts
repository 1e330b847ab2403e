/** The pages that the API port serves for GET and HEAD. */
import { OPENAPI } from '../../../wire/generated/openapi.js';
import type { Admission } from '../admission/admission.js';
import { UNEXPECTED } from '../admission/call.js';
import type { Exchange } from './exchange.js';

/** A page may load only this port's own files, and no other site may embed it. */
const SECURITY_HEADERS = {
  'content-security-policy': [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self'",
    "connect-src 'self'",
    "base-uri 'none'",
    "form-action 'none'",
    "frame-ancestors 'none'",
    "require-trusted-types-for 'script'",
    // Without any policy, no string can ever reach `innerHTML` or a similar sink.
    "trusted-types 'none'",
  ].join('; '),
  'cross-origin-opener-policy': 'same-origin',
  'cross-origin-resource-policy': 'same-origin',
  // With `no-referrer`, some browsers would send `Origin: null` in the page's own calls.
  'referrer-policy': 'same-origin',
};

/** A page of the API port. */
export interface ApiPage {
  readonly contentType: string;
  /** Whether the page needs the same access as GetStatus. */
  readonly restricted: boolean;
  /** Returns the HTTP status. The default is 200. */
  readonly status?: () => number;
  readonly body: () => string | Buffer | Promise<string | Buffer>;
}

/** The health check for clients that can only send GET and read a status. */
export function healthPage(serving: () => boolean): ApiPage {
  return {
    contentType: 'application/json',
    restricted: false,
    status: () => (serving() ? 200 : 503),
    body: () => JSON.stringify({ status: serving() ? 'SERVING' : 'NOT_SERVING' }),
  };
}

/** The description of the JSON API. */
export const OPENAPI_PAGE: ApiPage = {
  contentType: 'application/json',
  restricted: false,
  body: () => JSON.stringify(OPENAPI),
};

/** Responds with `page`. If its body throws, the error is reported and the response is INTERNAL. */
export async function servePage(exchange: Exchange, page: ApiPage, admission: Admission): Promise<void> {
  try {
    const denial = page.restricted ? await admission.statusDenial(exchange) : undefined;
    if (denial !== undefined) exchange.fail(denial);
    else
      exchange.send(
        page.status?.() ?? 200,
        { ...SECURITY_HEADERS, 'content-type': page.contentType },
        Buffer.from(await page.body()),
      );
  } catch (error) {
    admission.report(error);
    exchange.fail(UNEXPECTED);
  }
}
