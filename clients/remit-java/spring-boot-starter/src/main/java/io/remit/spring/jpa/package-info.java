/** List filters for Spring Data JPA with Hibernate. */
@NullMarked
package io.remit.spring.jpa;

import org.jspecify.annotations.NullMarked;
