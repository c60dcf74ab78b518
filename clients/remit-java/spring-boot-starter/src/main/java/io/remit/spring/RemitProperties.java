package io.remit.spring;

import java.time.Duration;
import java.util.List;
import org.springframework.boot.context.properties.ConfigurationProperties;
import org.springframework.boot.context.properties.bind.DefaultValue;

/**
 * The properties below {@code remit}. Those of the connection have the names of the CLI's environment variables.
 *
 * @param addr gRPC addresses of the nodes, as host:port.
 * @param key API key. List filters need the admin role viewer.
 * @param requireKey Whether a missing API key fails the start. Otherwise, as by default in tests, every check is denied.
 * @param project Project, which is optional with a project key.
 * @param tlsCa File with the CAs of the nodes' certificates.
 * @param tls Whether to use TLS with the JVM's CAs, if there is no CA file.
 * @param ssl TLS with an SSL bundle.
 * @param insecure Whether the key may be sent to remote hosts without TLS.
 * @param timeout Limit for each call, including its retries.
 * @param failFastAfter How long all nodes must be unavailable before checks fail at once. Zero turns that off.
 * @param shadow Whether a check with an expected decision returns that decision.
 * @param principalPrefix Text that precedes the name of an authentication in its principal.
 * @param hideDenials Whether a denial is 404 instead of 403, unless a route has its own HideDenials annotation.
 * @param freshness How requests wait for the relay.
 */
@ConfigurationProperties("remit")
record RemitProperties(
    @DefaultValue("127.0.0.1:7601") List<String> addr,
    @DefaultValue("") String key,
    @DefaultValue("true") boolean requireKey,
    @DefaultValue("") String project,
    @DefaultValue("") String tlsCa,
    boolean tls,
    @DefaultValue Ssl ssl,
    boolean insecure,
    @DefaultValue("10s") Duration timeout,
    @DefaultValue("5s") Duration failFastAfter,
    boolean shadow,
    @DefaultValue("user:") String principalPrefix,
    boolean hideDenials,
    @DefaultValue Freshness freshness) {

  /**
   * The properties below {@code remit.ssl}.
   *
   * @param bundle Name of an SSL bundle, in place of a CA file. After a reload, new connections use its new certificates.
   */
  record Ssl(@DefaultValue("") String bundle) {}

  /**
   * The properties below {@code remit.freshness}.
   *
   * @param enabled Whether to ask PostgreSQL if the relay has caught up. Disable it only if you have no mapping.
   * @param maxWait How long a request waits for the relay in total.
   * @param allowStale Whether to accept decisions that may lack a revocation, instead of failing.
   * @param maxStaleness Highest age of a revocation that decisions may lack, after a brief wait. Zero accepts none.
   * @param allowStandby Whether to accept a standby. Decisions are then only as fresh as that replica.
   * @param schema Schema of the mapping.
   */
  record Freshness(
      @DefaultValue("true") boolean enabled,
      @DefaultValue("2s") Duration maxWait,
      boolean allowStale,
      @DefaultValue("0s") Duration maxStaleness,
      boolean allowStandby,
      @DefaultValue("remit_sync") String schema) {

    // The builder would reject these too, but only in each request.
    Freshness {
      if (maxStaleness.isNegative()) {
        throw new IllegalArgumentException("invalid remit.freshness.max-staleness: expected a positive duration, or 0s");
      }
      if (allowStale && !maxStaleness.isZero()) {
        throw new IllegalArgumentException("remit.freshness.max-staleness cannot be combined with allow-stale");
      }
    }
  }

  /** Omits the API key. */
  @Override
  public String toString() {
    return "RemitProperties" + addr;
  }
}
