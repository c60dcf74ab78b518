package io.remit.junit;

import io.remit.client.Remit;
import java.lang.annotation.ElementType;
import java.lang.annotation.Inherited;
import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import java.lang.annotation.Target;
import org.junit.jupiter.api.extension.ExtendWith;

/**
 * Runs a test class with a real node. Tests can take a {@link RemitNode} or a {@link Remit} as a parameter, and the client of a
 * {@code @SpringBootTest} or a slice points to the node. Classes with the same files share a node until the JVM exits.
 *
 * <p>With a mapping, each authorizer sees the rows that its own connection sees, so {@code @Transactional} tests work unchanged. There is
 * no relay, and nothing is installed in the database. The binary is {@code REMIT_BINARY}, or else {@code remit} on the PATH.
 */
@Target(ElementType.TYPE)
@Retention(RetentionPolicy.RUNTIME)
@Inherited
@ExtendWith(RemitExtension.class)
public @interface RemitTest {
  /** Returns the path of a policy file to apply, from the working directory, or the empty string for none. */
  String policy() default "";

  /** Returns the path of a mapping to follow, or the empty string for none. */
  String mapping() default "";
}
