package dev.fencepost;

import java.util.List;
import org.jspecify.annotations.NullMarked;

/**
 * The domains under a prefix, in byte order.
 *
 * @param revision the revision of the first page; observe from the next one to miss no change
 */
@NullMarked
public record Listing(long revision, List<DomainInfo> domains) {}
