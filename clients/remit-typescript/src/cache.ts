import { field, isBoolean, tokenOf } from './answer.js';
import type { Attempts } from './attempts.js';
import { type Freshness, satisfies } from './freshness.js';
import { byteLength } from './text.js';
import { sleep } from './time.js';
import { isAtLeast, type Token } from './token.js';

const maxQuestionBytes = 16 << 10;
const maxWaitMs = 10_000;
const afterChangeMs = 200;
const afterErrorMs = 1000;

interface CacheSettings {
  readonly project: string;
  readonly timeoutMs: number;
  readonly maxAgeMs: number;
  readonly maxEntries: number;
}

/** Keeps yes and no by question, for as long as a node says that nothing has changed. */
export class Cache {
  readonly #attempts: Attempts;
  readonly #settings: CacheSettings;
  readonly #answers = new Map<string, boolean>();
  /** A new iterator would step over all evicted entries again. This one is dropped with them, or it would retain their memory. */
  #evictionOrder: Iterator<string, undefined> | undefined;
  readonly #closing = new AbortController();
  #place: Token | undefined;
  /** The place has all changes that were confirmed before this moment. */
  #confirmedAt = -Infinity;
  #wasAsked = false;
  #isFollowing = false;

  constructor(attempts: Attempts, settings: CacheSettings) {
    this.#attempts = attempts;
    this.#settings = settings;
  }

  /** The token up to which the cache has heard of all changes. */
  get place(): Token | undefined {
    return this.#place;
  }

  get(question: string, freshness: Freshness): boolean | undefined {
    if (this.#closing.signal.aborted) return undefined;
    this.#wasAsked = true;
    if (!this.#isFollowing) void this.#follow();
    const isFresh = performance.now() - this.#confirmedAt < this.#settings.maxAgeMs;
    return isFresh && this.#place && satisfies(this.#place, freshness) ? this.#answers.get(question) : undefined;
  }

  set(question: string, allowed: boolean, token: Token): void {
    // An answer from before the place may miss a change that the cache will not hear of again.
    if (!this.#place || !isAtLeast(token, this.#place) || byteLength(question) > maxQuestionBytes) return;
    this.#answers.set(question, allowed);
    if (this.#answers.size <= this.#settings.maxEntries) return;
    this.#evictionOrder ??= this.#answers.keys();
    const oldest = this.#evictionOrder.next();
    if (!oldest.done) this.#answers.delete(oldest.value);
  }

  close(): void {
    this.#closing.abort();
    this.#clear();
  }

  #clear(): void {
    this.#answers.clear();
    this.#evictionOrder = undefined;
  }

  async #follow(): Promise<void> {
    const { signal } = this.#closing;
    this.#isFollowing = true;
    do {
      this.#wasAsked = false;
      const nextAt = performance.now() + (await this.#awaitChange());
      await sleep(nextAt - performance.now(), { signal, isBackground: true }).catch(() => {}); // only close() fails it
    } while (this.#wasAsked && !signal.aborted);
    this.#isFollowing = false;
  }

  /** Returns how long after the beginning of this call the next one may begin. */
  async #awaitChange(): Promise<number> {
    const { project, timeoutMs, maxAgeMs } = this.#settings;
    const waitMs = Math.floor(Math.min(maxAgeMs / 3, maxWaitMs));
    const query = new URLSearchParams({
      project_name: project,
      after: this.#place?.text ?? '',
      wait_ms: String(waitMs),
    });
    try {
      const { answer, sentAt } = await this.#attempts.call(
        { path: `history-service/v1/change?${query.toString()}`, extraMs: waitMs, isLongPoll: true },
        { deadline: performance.now() + waitMs + timeoutMs, signal: this.#closing.signal, isBackground: true },
      );
      const changed = field(answer, 'changed', isBoolean);
      this.#place = tokenOf(answer);
      this.#confirmedAt = sentAt;
      if (!changed) return waitMs;
      this.#clear();
      return Math.min(waitMs, afterChangeMs);
    } catch {
      // Questions go to the nodes now, so their callers hear what is wrong.
      this.#place = undefined;
      this.#clear();
      return Math.max(waitMs, afterErrorMs);
    }
  }
}
