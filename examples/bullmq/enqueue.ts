/** Enqueues the payments on standard input, which has one JSON object on each line. */
import { createInterface } from 'node:readline';
import { Queue } from 'bullmq';
import { connection, type Payment, QUEUE } from './queue.js';

// A lost lease fails an attempt, and BullMQ makes only one attempt by default.
const defaultJobOptions = { attempts: 20, backoff: { type: 'exponential', delay: 1_000, jitter: 0.5 } };
const queue = new Queue<Payment>(QUEUE, { connection, defaultJobOptions });

for await (const line of createInterface({ input: process.stdin })) await queue.add('pay', JSON.parse(line) as Payment);
await queue.close();
