package io.remit.spring;

import io.grpc.StatusRuntimeException;
import io.micrometer.core.instrument.MeterRegistry;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.RemitException;
import io.remit.client.RemitObserver;
import java.lang.System.Logger;
import java.lang.System.Logger.Level;
import java.time.Duration;
import java.util.Map;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.autoconfigure.condition.ConditionalOnProperty;
import org.springframework.boot.health.contributor.Health;
import org.springframework.boot.health.contributor.HealthIndicator;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import permio.organisation.v1.OrganisationServiceGrpc;
import permio.organisation.v1.OrganisationServiceOuterClass.WhoAmIRequest;

/** A probe at startup and, if the application has Actuator, the health indicator and the metrics. */
@Configuration(proxyBeanMethods = false)
class MonitoringConfiguration {
  private static final Duration HEALTH_TIMEOUT = Duration.ofSeconds(3); // enough to pass over two nodes that hang

  private record Probe(String status, Map<String, String> details) {
    /** Asks whether a node with current data accepts the key. In shadow mode, an outage must not take the application down. */
    static Probe of(Remit remit) {
      try {
        var stub = OrganisationServiceGrpc.newBlockingStub(remit.withTimeout(HEALTH_TIMEOUT).channel());
        return new Probe("UP", Map.of("organisation", stub.whoAmI(WhoAmIRequest.getDefaultInstance()).getOrganisation().getName()));
      } catch (StatusRuntimeException e) {
        RemitException failure = RemitException.from(e);
        return new Probe(remit.isShadow() ? "UNKNOWN" : "DOWN", Map.of("reason", failure.reason(), "error", failure.getMessage()));
      }
    }
  }

  /** Also loads gRPC and connects, which would take most of the first request's deadline. */
  @Bean
  SmartInitializingSingleton remitStartupProbe(Remit remit) {
    return () -> {
      Logger log = System.getLogger(getClass().getName());
      Probe probe;
      try {
        probe = Probe.of(remit);
      } catch (RuntimeException e) { // as from a mock of the client
        log.log(Level.WARNING, "cannot probe remit: {0}", e.toString());
        return;
      }
      if (probe.status.equals("UP")) {
        return;
      }
      switch (probe.details.getOrDefault("reason", "")) {
        case DenyingNode.REASON -> log.log(Level.WARNING, "{0}", probe.details.get("error"));
        case "CLIENT_ERROR", "INCOMPATIBLE_GRPC" -> log.log(Level.ERROR, "the remit client cannot work: {0}", probe.details.get("error"));
        default -> log.log(Level.WARNING, "remit is not available yet: {0}", probe.details.get("error"));
      }
    };
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(HealthIndicator.class)
  @ConditionalOnProperty(name = "management.health.remit.enabled", matchIfMissing = true)
  static class Boot4 {
    @Bean
    @ConditionalOnMissingBean(name = "remitHealthIndicator")
    HealthIndicator remitHealthIndicator(Remit remit) {
      return () -> {
        Probe probe = Probe.of(remit);
        return Health.status(probe.status).withDetails(probe.details).build();
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(org.springframework.boot.actuate.health.HealthIndicator.class)
  @ConditionalOnProperty(name = "management.health.remit.enabled", matchIfMissing = true)
  static class Boot3 {
    @Bean
    @ConditionalOnMissingBean(name = "remitHealthIndicator")
    org.springframework.boot.actuate.health.HealthIndicator remitHealthIndicator(Remit remit) {
      return () -> {
        Probe probe = Probe.of(remit);
        return org.springframework.boot.actuate.health.Health.status(probe.status).withDetails(probe.details).build();
      };
    }
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(MeterRegistry.class)
  static class Metrics {
    @Bean
    RemitBuilder.Customizer remitMetrics(ObjectProvider<MeterRegistry> registries) {
      return builder -> registries.ifAvailable(registry -> builder.observer(new Meters(registry)));
    }
  }

  private record Meters(MeterRegistry registry) implements RemitObserver {
    @Override
    public void onCall(String method, String result, Duration duration) {
      registry.timer("remit.client.calls", "method", method, "result", result).record(duration);
    }

    @Override
    public void onDecision(boolean isAllowed) {
      registry.counter("remit.client.decisions", "result", isAllowed ? "allowed" : "denied").increment();
    }

    @Override
    public void onShadowFailure() {
      registry.counter("remit.client.shadow.failures").increment();
    }

    @Override
    public void onStale(Duration age) {
      registry.timer("remit.client.staleness").record(age);
    }
  }
}
