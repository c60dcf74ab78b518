package io.remit.spring;

import java.util.List;
import java.util.Map;
import org.springframework.beans.factory.support.BeanDefinitionRegistry;
import org.springframework.beans.factory.support.RootBeanDefinition;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.core.env.MapPropertySource;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;

/** Lets every test context start without remit, and adds the starter to slices. Only Spring's test framework loads it. */
final class TestContexts implements ContextCustomizerFactory {
  @Override
  public ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    return new Customizer();
  }

  /** All instances are equal, so Spring caches contexts as it would without it. */
  private record Customizer() implements ContextCustomizer {
    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
      context.getEnvironment().getPropertySources().addLast(new MapPropertySource("remitTestDefaults", Map.of("remit.require-key", false)));
      if (context.getBeanFactory() instanceof BeanDefinitionRegistry registry) {
        registry.registerBeanDefinition(TestSlice.Importer.class.getName(), new RootBeanDefinition(TestSlice.Importer.class));
      }
    }
  }
}
