package io.remit.junit;

import io.remit.client.Remit;
import io.remit.client.RemitBuilder;
import java.util.List;
import java.util.concurrent.atomic.AtomicBoolean;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.config.BeanPostProcessor;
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
      var redirect = new Redirect(RemitExtension.nodeOf(test), new AtomicBoolean());
      context.getBeanFactory().registerSingleton("remitTestNode", redirect);
    }
  }

  /** Also rejects a client that it has not redirected, which would write to a real cluster. */
  private record Redirect(RemitNode node, AtomicBoolean redirected) implements RemitBuilder.Customizer, BeanPostProcessor {
    @Override
    public void customize(RemitBuilder builder) {
      node.customize(builder);
      redirected.set(true);
    }

    @Override
    public Object postProcessBeforeInitialization(Object bean, String name) {
      if (bean instanceof Remit && !redirected.get()) {
        throw new IllegalStateException("@RemitTest cannot redirect the bean " + name + ": apply the RemitBuilder.Customizer beans to it");
      }
      return bean;
    }
  }
}
