package io.remit.spring;

import io.remit.client.Remit;
import java.lang.System.Logger.Level;
import org.aopalliance.intercept.MethodInvocation;
import org.springframework.beans.factory.ObjectProvider;
import org.springframework.beans.factory.SmartInitializingSingleton;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.context.ApplicationContext;
import org.springframework.context.annotation.Bean;
import org.springframework.context.annotation.Configuration;
import org.springframework.core.ResolvableType;
import org.springframework.security.access.PermissionEvaluator;
import org.springframework.security.access.expression.method.DefaultMethodSecurityExpressionHandler;
import org.springframework.security.access.expression.method.MethodSecurityExpressionHandler;
import org.springframework.security.access.hierarchicalroles.RoleHierarchy;
import org.springframework.security.authorization.AuthorizationManagerFactory;
import org.springframework.security.config.annotation.method.configuration.EnableMethodSecurity;
import org.springframework.security.config.core.GrantedAuthorityDefaults;
import org.springframework.util.ClassUtils;

/** Connects {@code hasPermission} to remit. */
@Configuration(proxyBeanMethods = false)
class MethodSecurityConfiguration {
  @Bean
  @ConditionalOnMissingBean
  PermissionEvaluator remitPermissionEvaluator(Authorizers authorizers, Bindings bindings) {
    return new RemitPermissionEvaluator(authorizers, bindings, null);
  }

  @Bean
  SmartInitializingSingleton remitEvaluatorNotice(ObjectProvider<PermissionEvaluator> evaluators) {
    return () -> {
      if (!(evaluators.getIfUnique() instanceof RemitPermissionEvaluator)) {
        System.getLogger(getClass().getName()).log(Level.INFO,
            "hasPermission uses your own PermissionEvaluator instead of remit, because it is not a RemitPermissionEvaluator");
      }
    };
  }

  @Bean
  SmartInitializingSingleton remitPermissionNames(
      ObjectProvider<PermissionEvaluator> evaluators, Bindings bindings, Remit remit, ApplicationContext context) {
    return () -> {
      if (evaluators.getIfUnique() instanceof RemitPermissionEvaluator evaluator) {
        new PermissionNames(bindings, remit).verify(PermissionUse.findAll(context), evaluator.hasPrevious());
      }
    };
  }

  /** Older versions of Spring Security ignore an evaluator bean. This handler takes the same beans as their default one. */
  @Bean
  @ConditionalOnMissingBean
  @SuppressWarnings("deprecation")
  MethodSecurityExpressionHandler remitExpressionHandler(PermissionEvaluator evaluator, ApplicationContext context) {
    var handler = new DefaultMethodSecurityExpressionHandler();
    handler.setPermissionEvaluator(evaluator);
    context.getBeanProvider(GrantedAuthorityDefaults.class).ifAvailable(defaults -> handler.setDefaultRolePrefix(defaults.getRolePrefix()));
    context.getBeanProvider(RoleHierarchy.class).ifAvailable(handler::setRoleHierarchy);
    if (ClassUtils.isPresent("org.springframework.security.authorization.AuthorizationManagerFactory", context.getClassLoader())) {
      Version7.addFactory(handler, context);
    }
    return handler;
  }

  private static final class Version7 {
    /** The factory can demand a second factor, so it must not get lost. */
    static void addFactory(DefaultMethodSecurityExpressionHandler handler, ApplicationContext context) {
      var type = ResolvableType.forClassWithGenerics(AuthorizationManagerFactory.class, MethodInvocation.class);
      context.<AuthorizationManagerFactory<MethodInvocation>>getBeanProvider(type).ifAvailable(handler::setAuthorizationManagerFactory);
    }
  }

  /** Without method security, Spring would silently ignore {@code @PreAuthorize}. */
  @Configuration(proxyBeanMethods = false)
  @ConditionalOnMissingBean(name = "preAuthorizeAuthorizationMethodInterceptor")
  @EnableMethodSecurity
  static class Enabled {}
}
