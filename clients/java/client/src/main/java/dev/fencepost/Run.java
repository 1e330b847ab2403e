package dev.fencepost;

import java.time.Instant;
import org.jspecify.annotations.NullMarked;

/**
 * One attempt at a run of a {@link Schedule}.
 *
 * @param dueAt when the run was due. It is the same in every attempt, so use it as a unique key, and in place of the clock.
 * @param attempt the number of this attempt, from 1
 */
@NullMarked
public record Run(Instant dueAt, int attempt) {}
