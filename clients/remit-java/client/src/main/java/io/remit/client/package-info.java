/** The client for remit. Start with {@link io.remit.client.Remit}, and give each request an {@link io.remit.client.Authorizer}. */
@NullMarked
package io.remit.client;

import org.jspecify.annotations.NullMarked;
