package io.remit.client;

import java.time.Duration;
import java.util.HashMap;
import java.util.Map;
import java.util.function.Function;
import org.jspecify.annotations.Nullable;

/** Configures an {@link Authorizer}. */
public final class AuthorizerBuilder {
  private final Remit remit;
  private final Subject subject;
  private final @Nullable Database database;
  private final Map<String, Object> values = new HashMap<>();
  private Duration maxWait = Duration.ofSeconds(2);
  private boolean allowStale;
  private String schema = "remit_sync";
  private Function<String, RuntimeException> denial = DeniedException::new;

  AuthorizerBuilder(Remit remit, Subject subject, @Nullable Database database) {
    this.remit = remit;
    this.subject = subject;
    this.database = database;
  }

  /** Sets a request value, or removes it if it is null. An IP address loses its port, and is omitted if it is malformed. */
  public AuthorizerBuilder value(String name, @Nullable Object value) {
    values.compute(name, (key, old) -> value);
    return this;
  }

  /** Sets how long the request waits for the relay in total. The default is 2 seconds. */
  public AuthorizerBuilder maxWait(Duration maxWait) {
    this.maxWait = maxWait;
    return this;
  }

  /** Accepts decisions that may lack a revocation, instead of failing with {@code RELAY_BEHIND}. */
  public AuthorizerBuilder allowStale(boolean allowStale) {
    this.allowStale = allowStale;
    return this;
  }

  /** Sets the relay's {@code --mapping-schema}. The default is {@code remit_sync}. */
  public AuthorizerBuilder schema(String schema) {
    this.schema = schema;
    return this;
  }

  /** Replaces the exception that {@link Authorizer#require} makes of its message. */
  public AuthorizerBuilder denial(Function<String, RuntimeException> denial) {
    this.denial = denial;
    return this;
  }

  /** Returns the authorizer, which makes no call yet. */
  public Authorizer build() {
    var options = new Freshness.Options(remit, subject, database, maxWait, allowStale, schema);
    return new RequestAuthorizer(options, Map.copyOf(values), denial);
  }
}
