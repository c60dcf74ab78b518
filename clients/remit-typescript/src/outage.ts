// Decides when checks fail at once, because no node is available. clients/DESIGN.md has the rules, under "Outages".

export const defaultFailFastAfterMs = 5000;
const probeIntervalMs = 1000;
const evidenceLifetimeMs = 2000;
/** How long after its deadline work can still end on a busy machine. */
const lateTimerMs = 1000;

/** What an attempt says about its node. One that was cut short says nothing. */
export type Evidence = 'available' | 'unavailable' | 'none';

/** An attempt or a probe. */
export interface Work {
  /** By `performance.now()`. */
  readonly deadline: number;
}

/** Work expires, because a serverless runtime can drop that of a request, which then never ends. */
class InFlight {
  readonly #all = new Set<Work>();

  get isEmpty(): boolean {
    const now = performance.now();
    for (const work of this.#all) {
      if (now < work.deadline + lateTimerMs) return false;
      this.#all.delete(work);
    }
    return true;
  }

  begin(deadline: number): Work {
    const work = { deadline };
    this.#all.add(work);
    return work;
  }

  end(work: Work): void {
    this.#all.delete(work);
  }
}

export class Outage {
  readonly #thresholdMs: number;
  readonly #attempts = new InFlight();
  readonly #probes = new InFlight();
  /** The nodes whose latest attempt has failed. */
  #failed = new WeakSet<object>();
  #state: 'none' | 'suspected' | 'confirmed' | 'outdated' = 'none';
  #beganAt = 0;
  #attemptEndedAt = 0;
  #nextProbeAt = 0;

  constructor(thresholdMs: number) {
    this.#thresholdMs = thresholdMs;
  }

  /** Whether calls in progress stop retrying. */
  get isConfirmed(): boolean {
    return this.#state === 'confirmed' || this.#state === 'outdated';
  }

  /** Whether a call that began now would fail at once. */
  get rejectsCalls(): boolean {
    if (this.#state !== 'confirmed' || this.#isIdleFor(evidenceLifetimeMs)) return false;
    return !this.#probes.isEmpty || performance.now() < this.#nextProbeAt;
  }

  beginProbe(deadline: number): Work {
    if (this.#isIdleFor(evidenceLifetimeMs)) this.#state = 'outdated';
    this.#nextProbeAt = performance.now() + probeIntervalMs;
    return this.#probes.begin(deadline);
  }

  endProbe(probe: Work): void {
    this.#probes.end(probe);
  }

  beginAttempt(deadline: number): Work {
    if (!this.isConfirmed && this.#isIdleFor(this.#thresholdMs)) {
      this.#state = 'none';
      this.#failed = new WeakSet();
    }
    return this.#attempts.begin(deadline);
  }

  /** `node` is undefined, and `nodes` is empty, if no host name resolves. */
  endAttempt(attempt: Work, evidence: Evidence, node: object | undefined, nodes: readonly object[]): void {
    this.#attempts.end(attempt);
    this.#attemptEndedAt = performance.now();
    if (evidence === 'available') {
      if (node) this.#failed.delete(node);
      this.#state = 'none';
    }
    if (evidence === 'unavailable') {
      if (node) this.#failed.add(node);
      if (nodes.every((each) => this.#failed.has(each))) this.#advance();
    }
  }

  #advance(): void {
    const now = performance.now();
    if (this.#state === 'none') {
      this.#state = 'suspected';
      this.#beganAt = now;
    } else if (this.#state === 'outdated') {
      this.#state = 'confirmed';
    } else if (this.#state === 'suspected' && now - this.#beganAt >= this.#thresholdMs) {
      this.#state = 'confirmed';
      this.#nextProbeAt = now + probeIntervalMs;
    }
  }

  #isIdleFor(ms: number): boolean {
    return this.#attempts.isEmpty && performance.now() - this.#attemptEndedAt >= ms;
  }
}
