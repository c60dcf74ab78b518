/** Renders list filters as SQL. It follows the Go package index/sqlfilter. */
@NullMarked
package io.remit.client.sql;

import org.jspecify.annotations.NullMarked;
