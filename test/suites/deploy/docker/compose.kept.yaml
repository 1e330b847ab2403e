# The setting that the page recommends for a cluster that is kept. A test sets REQUIRE_HOLD once the cluster exists.
x-kept: &kept
  environment:
    FENCEPOST_REQUIRE_HOLD: ${REQUIRE_HOLD:-false}

services:
  n1: *kept
  n2: *kept
  n3: *kept
