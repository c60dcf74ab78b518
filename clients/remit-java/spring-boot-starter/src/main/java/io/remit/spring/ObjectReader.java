package io.remit.spring;

import access.v1.AccessServiceOuterClass.ColumnType;
import io.grpc.Status.Code;
import io.remit.client.RemitException;
import io.remit.client.ResourceType;
import io.remit.client.internal.RowReference;
import java.beans.PropertyDescriptor;
import java.lang.reflect.Field;
import java.lang.reflect.Method;
import java.lang.reflect.Modifier;
import java.math.BigDecimal;
import java.util.HashMap;
import java.util.List;
import java.util.Locale;
import java.util.Map;
import java.util.Set;
import java.util.UUID;
import java.util.function.BiFunction;
import java.util.function.Function;
import java.util.regex.Pattern;
import org.jspecify.annotations.Nullable;
import org.springframework.beans.BeanUtils;
import org.springframework.core.ResolvableType;
import org.springframework.util.ClassUtils;
import org.springframework.util.ReflectionUtils;

/** Reads a type's columns from the fields of a plain object, or from its getters where it has no such field. */
final class ObjectReader {
  private static final Set<Class<?>> INTEGERS = Set.of(Long.class, Integer.class, Short.class, Byte.class);
  private static final Pattern WORD_START = Pattern.compile("_+([^_])");
  private static final RowReference.Loader LOADER =
      references -> references.stream().map(each -> new RowReference.States(List.of(((Reference) each).columns))).toList();

  private record Reference(ResourceType<?> remitType, Map<String, Object> columns) implements RowReference {
    @Override
    public Loader loader() {
      return LOADER;
    }
  }

  private record Attribute(Class<?> type, Function<Object, @Nullable Object> getter) {
    Attribute then(Attribute next) {
      return new Attribute(next.type, owner -> {
        Object value = getter.apply(owner);
        return value == null ? null : next.getter.apply(value);
      });
    }
  }

  private final ResourceType<?> type;
  private final Map<String, Attribute> attributes = new HashMap<>();

  ObjectReader(Class<?> rowClass, ResourceType<?> type, Map<String, String> named) {
    this.type = type;
    type.columns().forEach((column, declared) -> {
      String path = named.get(column);
      Attribute attribute = path == null ? infer(rowClass, column) : find(rowClass, path);
      if (attribute == null) {
        throw unsupported(rowClass, column, path == null ? "has no attribute: name one with column()" : "has no attribute " + path);
      }
      if (!fits(declared, attribute.type)) {
        String kind = declared.name().toLowerCase(Locale.ROOT);
        String actual = attribute.type.getSimpleName();
        throw unsupported(rowClass, column, "is declared as " + kind + ", but is a " + actual + ": change one of them");
      }
      attributes.put(column, attribute);
    });
  }

  RowReference read(Object row) {
    var columns = new HashMap<String, Object>();
    attributes.forEach((column, attribute) -> {
      Object value = attribute.getter.apply(row);
      if (value != null) {
        columns.put(column, value instanceof Character ? value.toString() : value);
      }
    });
    return new Reference(type, columns);
  }

  /** Finds issue_team_id as issueTeamId, issueTeam.id, issue.teamId or issue.team.id, in that order. */
  private static @Nullable Attribute infer(Class<?> owner, String column) {
    Attribute found = find(owner, column);
    for (int end = column.length(); found == null && end > 0; end = column.lastIndexOf('_', end - 1)) {
      String name = WORD_START.matcher(column.substring(0, end)).replaceAll(word -> word.group(1).toUpperCase(Locale.ROOT));
      found = step(owner, name, column.substring(Math.min(end + 1, column.length())), ObjectReader::infer);
    }
    return found;
  }

  private static @Nullable Attribute find(Class<?> owner, String path) {
    String[] parts = path.split("\\.", 2);
    return step(owner, parts[0], parts.length > 1 ? parts[1] : "", ObjectReader::find);
  }

  private static @Nullable Attribute step(
      Class<?> owner, String name, String rest, BiFunction<Class<?>, String, @Nullable Attribute> find) {
    Attribute first = own(owner, name);
    if (first == null || rest.isEmpty()) {
      return first;
    }
    Attribute next = find.apply(first.type, rest);
    return next == null ? null : first.then(next);
  }

  private static @Nullable Attribute own(Class<?> owner, String name) {
    if (BeanUtils.isSimpleValueType(owner)) {
      return null;
    }
    Field field = ReflectionUtils.findField(owner, name);
    if (field != null && !Modifier.isStatic(field.getModifiers())) {
      ReflectionUtils.makeAccessible(field);
      return new Attribute(boxed(ResolvableType.forField(field, owner)), row -> ReflectionUtils.getField(field, row));
    }
    PropertyDescriptor property = BeanUtils.getPropertyDescriptor(owner, name);
    Method getter = property == null ? null : property.getReadMethod();
    if (getter == null) {
      return null;
    }
    ReflectionUtils.makeAccessible(getter);
    return new Attribute(boxed(ResolvableType.forMethodReturnType(getter, owner)), row -> ReflectionUtils.invokeMethod(getter, row));
  }

  private static Class<?> boxed(ResolvableType type) {
    return ClassUtils.resolvePrimitiveIfNecessary(type.toClass());
  }

  private static boolean fits(ColumnType declared, Class<?> type) {
    boolean isInteger = INTEGERS.contains(type);
    boolean isUuid = type == UUID.class || type == String.class;
    return switch (declared) {
      case INT -> isInteger;
      case UUID -> isUuid;
      case BOOL -> type == Boolean.class;
      case DECIMAL -> isInteger || type == BigDecimal.class || type == Double.class;
      default -> isInteger || isUuid || type == Character.class || type.isEnum();
    };
  }

  private static RemitException unsupported(Class<?> rowClass, String column, String problem) {
    String message = "the column " + column + " of " + rowClass.getSimpleName() + " " + problem;
    return new RemitException(Code.INVALID_ARGUMENT, "UNSUPPORTED_COLUMN", message, Map.of("column", column));
  }
}
