package io.remit.client;

/**
 * One result of a {@link Search}.
 *
 * @param <H> the hits
 * @param <T> your rows
 * @param hit the hit, as the index has returned it
 * @param row its current row, which is allowed
 */
public record SearchResult<H, T>(H hit, T row) {}
