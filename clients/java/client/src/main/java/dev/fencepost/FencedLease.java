package dev.fencepost;

import java.util.List;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.NullMarked;
import org.jspecify.annotations.Nullable;

/** A lease as the guards take it: a {@link Lease} of this process, or one that another process has sent. */
@NullMarked
public sealed interface FencedLease permits Lease, RemoteLease {
  /** Returns the values that a guard checks. */
  Grant grant();

  /** Returns whether this is a reader's lease, under which {@code fenced} cannot write. */
  boolean isShared();

  /** Returns the HTTP headers that carry this lease, such as {@code Fencing-Token}. */
  default Map<String, String> toHeaders() {
    return RemoteLease.headersOf(this);
  }

  /**
   * Reads one lease from HTTP headers. The sender chooses the domain, so write only to protected tables, or compare the
   * domain with the addressed resource.
   *
   * @param header returns a header's value or null, as {@code request::getHeader} and {@code map::get} do
   * @throws IllegalArgumentException with every header that is missing or invalid
   */
  static FencedLease fromHeaders(Function<String, @Nullable String> header) {
    return RemoteLease.parse(header::apply);
  }

  /**
   * Reads one lease from a map of headers, such as that of RabbitMQ, Spring or {@code java.net.http}. Names may have any
   * case. A value is a {@code byte[]}, an object whose {@code toString} returns the text, or a list of those. A null
   * value counts as absent.
   *
   * @param headers the headers, or null if the message has none
   * @throws IllegalArgumentException with every header that is missing, repeated or invalid
   */
  static FencedLease fromHeaders(@Nullable Map<String, ?> headers) {
    Map<String, ?> given = headers == null ? Map.of() : headers;
    return fromHeaders(given.entrySet(), Map.Entry::getKey, Map.Entry::getValue);
  }

  /**
   * Reads one lease from a sequence of headers, by the rules of {@link #fromHeaders(Map)}. For Kafka, call
   * {@code fromHeaders(record.headers(), Header::key, Header::value)}.
   */
  static <H> FencedLease fromHeaders(
      @Nullable Iterable<H> headers, Function<? super H, String> name, Function<? super H, ?> value) {
    return RemoteLease.parse(headers == null ? List.<H>of() : headers, name, value);
  }

  /** Returns the exclusive lease of a grant, such as that of a test's successor. */
  static FencedLease of(Grant grant) {
    Checks.require(grant.token() > 0, "The token must be positive, not %d.", grant.token());
    return new RemoteLease(grant, false, RemoteLease.clusterOf(grant));
  }
}
