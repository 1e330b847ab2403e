/** Keeps a core busy for as long as its parent lives. The argument is the parent's process id. */
const parent = Number(process.argv[2]);

while (process.ppid === parent) {
  // An orphan gets another parent, so the loop also ends after a `kill -9` of the benchmark.
}
