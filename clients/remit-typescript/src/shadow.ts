// Shadow mode, in which no failure of remit may affect the application.
import { warn } from '#platform';

import { RemitError } from './errors.js';

export const shadowTimeoutMs = 500;
// After a failure of the cluster, so that an outage does not slow down every request.
const pauseMs = 5000;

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
