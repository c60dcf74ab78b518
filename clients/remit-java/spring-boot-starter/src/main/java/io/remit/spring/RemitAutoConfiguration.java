package io.remit.spring;

import io.remit.client.Authorizer;
import io.remit.client.AuthorizerBuilder;
import io.remit.client.Database;
import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import io.remit.client.Subject;
import io.remit.client.internal.RowStore;
import io.remit.spring.jpa.JpaConfiguration;
import java.nio.file.Path;
import javax.sql.DataSource;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.boot.autoconfigure.AutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnClass;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.EnableConfigurationProperties;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.Import;
import org.springframework.security.access.AccessDeniedException;
import org.springframework.security.authentication.AuthenticationTrustResolverImpl;
import org.springframework.security.core.context.SecurityContextHolder;
import org.springframework.security.core.context.SecurityContextHolderStrategy;
import org.springframework.util.StringUtils;

/** Provides the client and the authorizers. Your own beans replace them. */
@AutoConfiguration
@EnableConfigurationProperties(RemitProperties.class)
@Import({JpaConfiguration.class, MethodSecurityConfiguration.class, MonitoringConfiguration.class})
public final class RemitAutoConfiguration {
  RemitAutoConfiguration() {}

  @Bean
  @ConditionalOnMissingBean
  Remit remit(RemitProperties properties, ObjectProvider<RemitBuilder.Customizer> customizers) {
    RemitBuilder builder = Remit.builder()
        .addresses(properties.addr())
        .key(properties.key())
        .project(properties.project())
        .caFile(properties.tlsCa().isEmpty() ? null : Path.of(properties.tlsCa()))
        .tls(properties.tls())
        .insecure(properties.insecure())
        .timeout(properties.timeout())
        .shadow(properties.shadow());
    customizers.orderedStream().forEach(customizer -> customizer.customize(builder));
    return builder.build();
  }

  @Bean
  @ConditionalOnMissingBean
  SubjectResolver remitSubjectResolver(RemitProperties properties) {
    var trust = new AuthenticationTrustResolverImpl();
    return user -> trust.isAuthenticated(user) && StringUtils.hasLength(user.getName())
        ? Subject.of(properties.principalPrefix() + user.getName())
        : null;
  }

  @Bean
  Authorizers remitAuthorizers(Remit remit, RemitProperties properties, ObjectProvider<Database> databases,
      ObjectProvider<DataSource> pools, ObjectProvider<SubjectResolver> subjects, ObjectProvider<AuthorizerCustomizer> customizers,
      ObjectProvider<RowBinding<?, ?>> bindings, ObjectProvider<RowStore> stores) {
    RemitProperties.Freshness freshness = properties.freshness();
    Database database = freshness.enabled() ? databases.getIfAvailable(() -> databaseOf(pools.getIfUnique())) : null;
    // Those beans are looked up late, because they can depend on services that use the authorizer.
    return new Authorizers(new Bindings(bindings), remit.isShadow(), authentication -> {
      Subject subject = subjects.getObject().resolve(authentication);
      if (subject == null) {
        return null;
      }
      AuthorizerBuilder builder = database == null ? remit.authorizerWithoutFreshness(subject) : remit.authorizer(subject, database);
      builder.maxWait(freshness.maxWait()).allowStale(freshness.allowStale()).schema(freshness.schema()).denial(AccessDeniedException::new);
      builder.maxStaleness(freshness.maxStaleness()).allowStandby(freshness.allowStandby());
      stores.ifAvailable(builder::rowStore);
      customizers.orderedStream().forEach(customizer -> customizer.customize(builder, authentication));
      return builder.build();
    });
  }

  private static Database databaseOf(@Nullable DataSource pool) {
    if (pool == null) {
      throw new IllegalStateException("remit finds no primary DataSource to ask whether the relay has caught up: define a SpringDatabase "
          + "bean or, if you have no mapping, set remit.freshness.enabled=false");
    }
    return new SpringDatabase(pool);
  }

  @Bean
  @ConditionalOnMissingBean
  Authorizer remitAuthorizer(Authorizers authorizers, ObjectProvider<SecurityContextHolderStrategy> holders) {
    return authorizers.proxy(() -> holders.getIfUnique(SecurityContextHolder::getContextHolderStrategy).getContext().getAuthentication());
  }

  @Configuration(proxyBeanMethods = false)
  @ConditionalOnClass(name = "org.springframework.web.servlet.DispatcherServlet")
  static class Mvc {
    @Bean
    RemitExceptionResolver remitExceptionResolver() {
      return new RemitExceptionResolver();
    }
  }
}
