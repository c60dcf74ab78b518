package io.remit.spring;

import io.remit.client.AuthorizerBuilder;
import org.springframework.security.core.Authentication;

/** Changes each request's authorizer, usually to add request values. The starter applies every bean of this type. */
@FunctionalInterface
public interface AuthorizerCustomizer {
  /** Runs before the authorizer's first check. On a thread that has outlived its request, there are no request attributes. */
  void customize(AuthorizerBuilder authorizer, Authentication authentication);
}
