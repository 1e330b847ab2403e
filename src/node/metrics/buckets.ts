/** The bucket bounds of every histogram, in seconds. They range from a fast fsync to several election timeouts. */
export const SECONDS = [0.0005, 0.001, 0.0025, 0.005, 0.01, 0.025, 0.05, 0.1, 0.25, 0.5, 1, 2.5, 5];
