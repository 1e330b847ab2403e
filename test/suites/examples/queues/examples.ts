/** The queue workers of `examples`, with the commands that their READMEs give. */
import { REDIS_MISSING } from '../../../support/third-party/redis.js';
import { goMissing } from '../../clients/go/toolchain.js';
import { pythonMissing } from '../../clients/python/environment.js';
import { commandsIn } from '../examples.js';
import { postgresMissing } from '../postgres.js';

export interface QueueExample {
  /** The example's folder. */
  readonly name: string;
  readonly build: string;
  /** Reads payments from standard input. */
  readonly enqueue: string;
  readonly worker: string;
  /** Enqueues payments, and drills the worker. */
  readonly drill: string;
  /** The keys in Redis with jobs that have not succeeded. Redis deletes a key when it becomes empty. */
  readonly unfinishedKeys: readonly string[];
}

function example(name: string, keyPrefix: string, states: readonly string[]): QueueExample {
  const [build = '', pipeline = '', worker = '', drill = ''] = commandsIn(name);
  const [, enqueue = ''] = pipeline.split(' | ');
  return { name, build, enqueue, worker, drill, unfinishedKeys: states.map((state) => keyPrefix + state) };
}

export const BULLMQ = example('bullmq', 'bull:payments:', ['wait', 'active', 'delayed', 'failed']);
export const CELERY = example('celery', '', ['celery', 'unacked', 'unpaid']);
const ASYNQ = example('asynq', 'asynq:{default}:', ['pending', 'active', 'retry', 'archived']);
export const QUEUE_EXAMPLES = [BULLMQ, CELERY, ASYNQ];

/** Why the tests must be skipped, or undefined if they can run. */
export const toolsMissing = postgresMissing ?? REDIS_MISSING ?? pythonMissing ?? goMissing;
