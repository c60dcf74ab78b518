/** A real node for tests. Start with {@link io.remit.junit.RemitTest}. */
@NullMarked
package io.remit.junit;

import org.jspecify.annotations.NullMarked;
