/** What the SDK's modules share. It can change in any release. */
@NullMarked
package io.remit.client.internal;

import org.jspecify.annotations.NullMarked;
