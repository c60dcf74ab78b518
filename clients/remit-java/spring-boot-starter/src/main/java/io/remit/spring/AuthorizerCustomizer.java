package io.remit.spring;

import io.remit.client.AuthorizerBuilder;
import org.springframework.security.core.Authentication;

/** Changes each request's authorizer, usually to add request values. The starter applies every bean of this type. */
@FunctionalInterface
public interface AuthorizerCustomizer {
  /** Runs on the request's thread, before its first check. */
  void customize(AuthorizerBuilder authorizer, Authentication authentication);
}
