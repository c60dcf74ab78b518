package io.remit.tests;

import java.lang.annotation.Retention;
import java.lang.annotation.RetentionPolicy;
import org.springframework.boot.data.jpa.test.autoconfigure.DataJpaTest;
import org.springframework.boot.webmvc.test.autoconfigure.WebMvcTest;

/** The test slices of Spring Boot 4. */
interface Slices {
  @WebMvcTest
  @Retention(RetentionPolicy.RUNTIME)
  @interface Web {}

  @DataJpaTest(showSql = false)
  @Retention(RetentionPolicy.RUNTIME)
  @interface Jpa {}
}
