package io.remit.spring;

import java.lang.annotation.Annotation;
import java.lang.reflect.AnnotatedElement;
import java.lang.reflect.Method;
import java.util.ArrayList;
import java.util.Arrays;
import java.util.LinkedHashSet;
import java.util.List;
import java.util.Optional;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.factory.ListableBeanFactory;
import org.springframework.core.ResolvableType;
import org.springframework.core.annotation.MergedAnnotation;
import org.springframework.core.annotation.MergedAnnotations;
import org.springframework.core.annotation.MergedAnnotations.SearchStrategy;
import org.springframework.expression.ParseException;
import org.springframework.expression.spel.SpelNode;
import org.springframework.expression.spel.ast.CompoundExpression;
import org.springframework.expression.spel.ast.MethodReference;
import org.springframework.expression.spel.ast.StringLiteral;
import org.springframework.expression.spel.standard.SpelExpressionParser;
import org.springframework.security.access.prepost.PostAuthorize;
import org.springframework.security.access.prepost.PostFilter;
import org.springframework.security.access.prepost.PreAuthorize;
import org.springframework.security.access.prepost.PreFilter;
import org.springframework.security.core.parameters.DefaultSecurityParameterNameDiscoverer;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/**
 * A call of {@code hasPermission} with a literal permission, in an annotation of method security.
 *
 * @param targetClass the declared class of the object that it checks, or {@code Object} if that is unknown
 * @param typeName the literal type in the form that checks an ID
 */
record PermissionUse(String where, String permission, Class<?> targetClass, @Nullable String typeName) {
  private static final List<Class<? extends Annotation>> ANNOTATIONS =
      List.of(PreAuthorize.class, PostAuthorize.class, PreFilter.class, PostFilter.class);

  /** Finds those in all beans, without creating any. */
  static List<PermissionUse> findAll(ListableBeanFactory beans) {
    var classes = new LinkedHashSet<Class<?>>();
    for (String name : beans.getBeanDefinitionNames()) {
      Class<?> type = beans.getType(name, false);
      if (type != null && !type.getName().startsWith("org.springframework.")) {
        classes.add(ClassUtils.getUserClass(type));
      }
    }
    var uses = new ArrayList<PermissionUse>();
    for (Class<?> type : classes) {
      addAnnotations(uses, type, null);
      for (Method method : methodsOf(type)) {
        addAnnotations(uses, type, method);
      }
    }
    return uses;
  }

  private static Method[] methodsOf(Class<?> type) {
    try {
      return type.isInterface() ? type.getMethods() : ReflectionUtils.getUniqueDeclaredMethods(type, ReflectionUtils.USER_DECLARED_METHODS);
    } catch (IllegalStateException | LinkageError missingClass) { // a library's optional dependency
      return new Method[0];
    }
  }

  private static void addAnnotations(List<PermissionUse> uses, Class<?> type, @Nullable Method method) {
    AnnotatedElement element = method == null ? type : method;
    MergedAnnotations annotations = MergedAnnotations.from(element, SearchStrategy.TYPE_HIERARCHY);
    for (Class<? extends Annotation> kind : ANNOTATIONS) {
      MergedAnnotation<?> annotation = annotations.get(kind);
      if (annotation.isPresent()) {
        parse(annotation.getString("value")).ifPresent(root -> addCalls(uses, root, type, method));
      }
    }
  }

  private static Optional<SpelNode> parse(String expression) {
    try {
      return Optional.of(new SpelExpressionParser().parseRaw(expression).getAST());
    } catch (ParseException | IllegalArgumentException e) { // a template, or a mistake that Spring reports itself
      return Optional.empty();
    }
  }

  /** Skips a method of that name on another object, such as a bean. */
  private static void addCalls(List<PermissionUse> uses, SpelNode node, Class<?> type, @Nullable Method method) {
    int count = node.getChildCount();
    if (node instanceof MethodReference call && call.getName().equals("hasPermission") && (count == 2 || count == 3)) {
      String permission = literal(node.getChild(count - 1));
      String where = "hasPermission on " + type.getSimpleName() + (method == null ? "" : "." + method.getName());
      if (permission != null) {
        Class<?> target = count == 2 && method != null ? classOf(node.getChild(0), type, method) : Object.class;
        uses.add(new PermissionUse(where, permission, target, count == 3 ? literal(node.getChild(1)) : null));
      }
    }
    int children = node instanceof CompoundExpression ? 1 : count;
    for (int i = 0; i < children; i++) {
      addCalls(uses, node.getChild(i), type, method);
    }
  }

  /** Returns null for a placeholder of an annotation template too. */
  private static @Nullable String literal(SpelNode node) {
    String text = node instanceof StringLiteral string ? (String) string.getLiteralValue().getValue() : null;
    return text == null || text.contains("{") ? null : text;
  }

  private static Class<?> classOf(SpelNode target, Class<?> type, Method method) {
    String text = target.toStringAST();
    String[] names = new DefaultSecurityParameterNameDiscoverer().getParameterNames(method);
    int index = names == null || !text.startsWith("#") ? -1 : Arrays.asList(names).indexOf(text.substring(1));
    ResolvableType declared = ResolvableType.NONE;
    if (index >= 0) {
      declared = ResolvableType.forMethodParameter(method, index, type);
    } else if (text.equals("returnObject")) {
      declared = ResolvableType.forMethodReturnType(method, type);
    }
    return declared.toClass() == Optional.class ? declared.getGeneric().toClass() : declared.toClass();
  }
}
