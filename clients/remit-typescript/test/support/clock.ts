import type { TestContext } from 'node:test';
import { setImmediate } from 'node:timers/promises';

/** Replaces the timers and the monotonic clock for one test. Time passes only when nothing else can happen. */
export class Clock {
  now = 0;
  readonly #timers = new Map<number, { at: number; run: () => void }>();
  #nextId = 1;

  constructor(t: TestContext) {
    t.mock.method(performance, 'now', () => this.now);
    t.mock.method(globalThis, 'clearTimeout', (id: number) => this.#timers.delete(id));
    t.mock.method(globalThis, 'setTimeout', (run: () => void, ms: number) => {
      this.#timers.set(this.#nextId, { at: this.now + ms, run });
      return this.#nextId++;
    });
  }

  get timers(): number {
    return this.#timers.size;
  }

  /** Forgets the pending timers, as a serverless runtime does when a request ends. */
  dropTimers(): void {
    this.#timers.clear();
  }

  /** Lets time pass until the promise is settled. */
  async run<T>(promise: Promise<T>): Promise<T> {
    const settled = Promise.allSettled([promise]);
    while (!(await Promise.race([settled, setImmediate(false)]))) {
      const [next] = [...this.#timers].toSorted(([, a], [, b]) => a.at - b.at);
      if (!next) throw new Error('the promise would never be settled');
      const [id, { at, run }] = next;
      this.#timers.delete(id);
      this.now = at;
      run();
    }
    return promise;
  }

  pass(ms: number): Promise<void> {
    return this.run(after(ms));
  }
}

export function after(ms: number): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, ms));
}
