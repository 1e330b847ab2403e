/** The conformance kit over HTTP, on each framework. */
import { describe } from 'vitest';
import { serviceSubjects, SHORT_RACE } from '../service-subjects.js';
import { describeConformance } from '../suite.js';
import { HTTP } from './frameworks.js';
import { httpTransport } from './transport.js';

describe.each(HTTP)('$name', (framework) => {
  for (const subject of serviceSubjects('HTTP', httpTransport(framework))) describeConformance(subject, SHORT_RACE);
});
