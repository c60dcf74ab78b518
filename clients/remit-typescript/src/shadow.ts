// Shadow mode, in which no failure of remit may affect the application.
import { warn } from '#platform';

import { invalid, RemitError } from './errors.js';

export const shadowTimeoutMs = 500;
// After a failure of the cluster, so that an outage does not slow down every request.
const pauseMs = 5000;

/** Reads a decision as an `if` would, so an explicit undefined denies. Rejects what is only true by accident. */
export function decisionOf(options: { expected?: unknown }): boolean | undefined {
  const { expected } = options;
  if (typeof expected === 'function' || (typeof expected === 'object' && expected !== null && 'then' in expected)) {
    throw invalid('INVALID_SETTING', 'invalid expected: pass the result of that function or promise');
  }
  return 'expected' in options ? Boolean(expected) : undefined;
}

export class Shadow {
  #resumes = 0;

  async run(call: () => Promise<unknown>): Promise<void> {
    if (performance.now() < this.#resumes) return;
    try {
      await call();
    } catch (error) {
      warn(`a check in shadow mode failed: ${String(error)}`);
      if (error instanceof RemitError && error.code !== 'INVALID_ARGUMENT') this.#resumes = performance.now() + pauseMs;
    }
  }
}
