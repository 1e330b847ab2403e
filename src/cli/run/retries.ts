/** Tells the user why an endless wait for a lease makes no progress. */
import { type FencepostError, NotGrantedError } from '../../client/errors.js';

/** Returns a function that prints each cause once in a row. `activity` names the wait, such as `campaigning`. */
export function retryReporter(say: (text: string) => void, activity: string): (error: FencepostError) => void {
  let last = '';
  return (error) => {
    const cause = error instanceof NotGrantedError ? error.reason : error.code;
    if (cause !== last) say(`Still ${activity} after ${error.code}: ${error.message}`);
    last = cause;
  };
}
