package io.remit.junit;

import io.remit.client.Remit;
import java.util.Map;
import java.util.Optional;
import java.util.concurrent.ConcurrentHashMap;
import java.util.stream.Stream;
import org.junit.jupiter.api.extension.ExtensionContext;
import org.junit.jupiter.api.extension.ParameterContext;
import org.junit.jupiter.api.extension.ParameterResolver;
import org.junit.platform.commons.support.AnnotationSupport;

/** Provides the parameters of a {@link RemitTest}. */
final class RemitExtension implements ParameterResolver {
  private static final Map<RemitTest, RemitNode> NODES = new ConcurrentHashMap<>();

  /** Spring caches contexts across classes, so their nodes must last as long. */
  static RemitNode nodeOf(RemitTest test) {
    return NODES.computeIfAbsent(test, files -> RemitNode.start(files.policy(), files.mapping()));
  }

  @Override
  public boolean supportsParameter(ParameterContext parameter, ExtensionContext context) {
    Class<?> type = parameter.getParameter().getType();
    return (type == RemitNode.class || type == Remit.class) && !isAutowired(parameter);
  }

  private static boolean isAutowired(ParameterContext parameter) {
    return Stream.of(parameter.getParameter(), parameter.getDeclaringExecutable())
        .flatMap(element -> Stream.of(element.getAnnotations()))
        .anyMatch(annotation -> annotation.annotationType().getSimpleName().equals("Autowired"));
  }

  @Override
  public Object resolveParameter(ParameterContext parameter, ExtensionContext context) {
    Optional<RemitTest> test = AnnotationSupport.findAnnotation(context.getTestClass(), RemitTest.class);
    if (test.isEmpty()) { // a nested class
      return resolveParameter(parameter, context.getParent().orElseThrow());
    }
    RemitNode node = nodeOf(test.get());
    return parameter.getParameter().getType() == Remit.class ? node.client() : node;
  }
}
