/** What the guards share. This package is not part of the API. */
package dev.fencepost.internal;
