package io.remit.junit;

import java.util.List;
import org.jspecify.annotations.Nullable;
import org.springframework.context.ConfigurableApplicationContext;
import org.springframework.test.context.ContextConfigurationAttributes;
import org.springframework.test.context.ContextCustomizer;
import org.springframework.test.context.ContextCustomizerFactory;
import org.springframework.test.context.MergedContextConfiguration;
import org.springframework.test.context.TestContextAnnotationUtils;

/** Points the starter's client to the node of a {@link RemitTest}. */
final class SpringSupport implements ContextCustomizerFactory {
  @Override
  public @Nullable ContextCustomizer createContextCustomizer(Class<?> testClass, List<ContextConfigurationAttributes> attributes) {
    RemitTest test = TestContextAnnotationUtils.findMergedAnnotation(testClass, RemitTest.class);
    return test == null ? null : new Customizer(test);
  }

  /** Is part of the key under which Spring caches the context. */
  private record Customizer(RemitTest test) implements ContextCustomizer {
    @Override
    public void customizeContext(ConfigurableApplicationContext context, MergedContextConfiguration configuration) {
      context.getBeanFactory().registerSingleton("remitNode", RemitExtension.nodeOf(test));
    }
  }
}
