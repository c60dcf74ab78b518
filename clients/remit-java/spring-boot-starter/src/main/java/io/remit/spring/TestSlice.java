package io.remit.spring;

import java.util.List;
import org.springframework.boot.autoconfigure.EnableAutoConfiguration;
import org.springframework.boot.autoconfigure.condition.ConditionalOnMissingBean;
import org.springframework.boot.context.properties.bind.Bindable;
import org.springframework.boot.context.properties.bind.Binder;
import org.springframework.context.annotation.Configuration;
import org.springframework.context.annotation.DeferredImportSelector;
import org.springframework.context.annotation.Import;
import org.springframework.core.env.Environment;
import org.springframework.core.type.AnnotationMetadata;

/**
 * Marks a slice such as {@code @WebMvcTest} that has not asked for the starter. It gets the starter anyway, or Spring would ignore
 * {@code @PreAuthorize}. A slice that imports the auto-configuration itself is configured like the application.
 */
@Configuration(proxyBeanMethods = false)
@ConditionalOnMissingBean(RemitAutoConfiguration.class)
final class TestSlice {
  /** Is a bean of every test context. */
  @Import(Selector.class)
  static final class Importer {}

  /** Runs after the test's own configuration and auto-configurations, so that their beans take precedence. */
  record Selector(Environment environment) implements DeferredImportSelector {
    @Override
    public String[] selectImports(AnnotationMetadata importer) {
      boolean isSlice = !environment.getProperty(EnableAutoConfiguration.ENABLED_OVERRIDE_PROPERTY, Boolean.class, true);
      List<String> excluded = Binder.get(environment)
          .bind("spring.autoconfigure.exclude", Bindable.listOf(String.class))
          .orElseGet(List::of);
      if (!isSlice || excluded.contains(RemitAutoConfiguration.class.getName())) {
        return new String[0];
      }
      return new String[] {TestSlice.class.getName(), RemitAutoConfiguration.class.getName()};
    }
  }
}
