/** The conformance kit over gRPC. */
import { serviceSubjects, SHORT_RACE } from '../service-subjects.js';
import { describeConformance } from '../suite.js';
import { GRPC_TRANSPORT } from './transport.js';

for (const subject of serviceSubjects('gRPC', GRPC_TRANSPORT)) describeConformance(subject, SHORT_RACE);
