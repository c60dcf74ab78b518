import type { Cancellation } from './time.js';

interface Waiting {
  /** Missing after a cancellation. */
  admit: (() => void) | undefined;
  next: Waiting | undefined;
}

/** Limits how many requests are in flight. The others wait in order. */
export class Queue {
  #free: number;
  #first: Waiting | undefined;
  #last: Waiting | undefined;

  constructor(slots: number) {
    this.#free = slots;
  }

  /** Takes a slot if one is free. */
  tryTake(): boolean {
    if (this.#free === 0) return false;
    this.#free--;
    return true;
  }

  /** Waits for a slot, after `tryTake` has failed. After a cancellation, it never resolves. */
  take(cancellation: Cancellation, goesFirst: boolean): Promise<void> {
    return new Promise((admit) => {
      const waiting: Waiting = { admit, next: undefined };
      cancellation.cancel = () => (waiting.admit = undefined);
      if (!this.#first || !this.#last) this.#first = this.#last = waiting;
      else if (goesFirst) [waiting.next, this.#first] = [this.#first, waiting];
      else this.#last = this.#last.next = waiting;
    });
  }

  release(): void {
    while (this.#first) {
      const { admit, next } = this.#first;
      this.#first = next;
      if (!admit) continue;
      admit();
      return;
    }
    this.#free++;
  }
}
