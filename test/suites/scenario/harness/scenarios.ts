import { readdirSync } from 'node:fs';
import { WORLDS } from './run.js';

const FOLDER = 'test/suites/scenario';

/** Every scenario file, with the world of its folder. */
export const SCENARIOS = Object.entries(WORLDS).flatMap(([folder, world]) =>
  readdirSync(`${FOLDER}/${folder}`).map((name) => ({ file: `${FOLDER}/${folder}/${name}`, world })),
);
