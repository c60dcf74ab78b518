package io.remit.tests;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import org.springframework.boot.test.autoconfigure.orm.jpa.DataJpaTest;
import org.springframework.boot.test.autoconfigure.web.servlet.WebMvcTest;

/** The test slices of Spring Boot 3. */
interface Slices {
  @WebMvcTest
  @Retention(RetentionPolicy.RUNTIME)
  @interface Web {}

  @DataJpaTest(showSql = false)
  @Retention(RetentionPolicy.RUNTIME)
  @interface Jpa {}
}
