// Counts the comparisons that agree with a remembered decision. They send no check, so a node would miss them.

const delayMs = 100;

export class Agreements {
  readonly #send: (count: number) => void;
  #count = 0;
  #dueAt = 0;
  #timer: ReturnType<typeof setTimeout> | undefined;

  constructor(send: (count: number) => void) {
    this.#send = send;
  }

  add(): void {
    this.#count++;
    if (this.#timer === undefined) {
      this.#dueAt = performance.now() + delayMs;
      // The timer keeps a process alive, so one that ends by itself reports its last comparisons.
      this.#timer = setTimeout(() => this.flush(), delayMs);
    } else if (performance.now() > this.#dueAt) {
      this.flush(); // a serverless runtime drops the timers of a request that has ended
    }
  }

  flush(): void {
    const count = this.#count;
    clearTimeout(this.#timer);
    this.#timer = undefined;
    this.#count = 0;
    if (count > 0) this.#send(count);
  }
}
