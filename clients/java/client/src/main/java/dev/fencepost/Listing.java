package dev.fencepost;

import java.util.List;
import org.jspecify.annotations.NullUnmarked;

/**
 * The domains under a prefix, in byte order.
 *
 * @param revision the revision of the first page; observe from the next one to miss no change
 */
@NullUnmarked
public record Listing(long revision, List<DomainInfo> domains) {}
