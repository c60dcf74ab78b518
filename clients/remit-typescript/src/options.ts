import type { Parents } from './links.js';
import type { Values } from './subject.js';

export interface CallOptions {
  /** Aborts the call, which then throws the signal's reason. An aborted write may still be applied. */
  signal?: AbortSignal | undefined;
  /** The timeout of the call, including retries. Defaults to the client's timeout. */
  timeoutMs?: number | undefined;
}

export interface ReadOptions extends CallOptions {
  /** A revision token. The data read is at least as fresh. Not needed for the client's own writes. */
  token?: string | undefined;
  /** Makes the read fully consistent, so that it reflects every previously acknowledged write by any client. */
  consistent?: boolean | undefined;
}

export interface QuestionOptions extends ReadOptions {
  /** The values against which role conditions are evaluated. */
  values?: Values | undefined;
  /**
   * Parents for this request, in addition to the stored ones. `where` takes only links. Take them from your database
   * row, never from the URL: a user who can choose the parent can access any resource.
   */
  parents?: Parents | undefined;
}

export interface FilterOptions<T> extends Omit<QuestionOptions, 'parents'> {
  /** The parents of all items, or a function that returns those of one. */
  parents?: Parents | ((item: T) => Parents) | undefined;
}

export interface WhereOptions extends QuestionOptions {
  /** Limits the list to this resource and its descendants. */
  below?: string | undefined;
}

export interface ListFilterOptions extends ReadOptions {
  /** The condition values that are the same for all rows. */
  values?: Values | undefined;
  /** Selects only rows on or below this resource, such as a tenant. */
  below?: string | undefined;
}

export interface WriteOptions extends CallOptions {
  /** The reason for the change, recorded in the history. */
  reason?: string | undefined;
  /** The person on whose behalf the change is made, recorded in the history. */
  onBehalfOf?: string | undefined;
  /**
   * An idempotency key (a UUID). A write is applied once, however often it is sent with the same key. Defaults to a
   * random UUID.
   */
  requestId?: string | undefined;
  /** Waits until no node can serve data from before the write. It does not wait for client caches. */
  everywhere?: boolean | undefined;
}
