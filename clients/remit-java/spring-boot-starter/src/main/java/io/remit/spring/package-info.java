/** The Spring Boot starter. It provides a client, the current request's authorizer, and {@code hasPermission} in method security. */
@NullMarked
package io.remit.spring;

import org.jspecify.annotations.NullMarked;
