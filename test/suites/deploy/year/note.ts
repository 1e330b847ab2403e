/** Adds a line to the transcript, with the time in the form of the nodes' logs. */
export function note(text: string): void {
  console.log(`${new Date().toISOString().slice(11)} ${text}`);
}
