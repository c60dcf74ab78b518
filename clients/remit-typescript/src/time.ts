/** What ends a wait early, and whether the process stays for it. */
export interface Waiter {
  readonly signal?: AbortSignal | undefined;
  readonly isBackground?: boolean | undefined;
}

/** Where work registers how to stop it. In Node, an `AbortSignal` for each request would be a large part of its cost. */
export interface Cancellation {
  cancel: (() => void) | undefined;
}

export function signalOf(cancellation: Cancellation): AbortSignal {
  const controller = new AbortController();
  cancellation.cancel = () => controller.abort();
  return controller.signal;
}

export class TimedOut extends Error {}

// A longer timer would fire at once.
const maxTimerMs = 2 ** 31 - 1;

/** Waits for some work, even if that cannot be cancelled. It throws `TimedOut`, or the reason of the waiter's signal. */
export async function within<T>(
  ms: number,
  waiter: Waiter,
  work: (cancellation: Cancellation) => Promise<T>,
): Promise<T> {
  const { signal, isBackground } = waiter;
  signal?.throwIfAborted();
  const cancellation: Cancellation = { cancel: undefined };
  let timer: ReturnType<typeof setTimeout> | undefined;
  let onAbort: (() => void) | undefined;
  try {
    return await new Promise<T>((resolve, reject) => {
      onAbort = () => reject(signal?.reason);
      signal?.addEventListener('abort', onAbort);
      const timeOut = () => reject(new TimedOut(`no response within ${Math.round(ms)} ms`));
      timer = setTimeout(timeOut, Math.min(Math.ceil(ms), maxTimerMs));
      if (isBackground && typeof timer === 'object') timer.unref(); // outside of Node, timers are numbers
      work(cancellation).then(resolve, reject);
    });
  } catch (error) {
    cancellation.cancel?.();
    throw error;
  } finally {
    clearTimeout(timer);
    if (onAbort) signal?.removeEventListener('abort', onAbort);
  }
}

/** Like `within`, but returns whether the work finished in time. */
export async function finishesWithin(ms: number, waiter: Waiter, work: Promise<void>): Promise<boolean> {
  try {
    await within(ms, waiter, () => work);
    return true;
  } catch (error) {
    if (error instanceof TimedOut) return false;
    throw error;
  }
}

export async function sleep(ms: number, waiter: Waiter): Promise<void> {
  if (ms > 0) await finishesWithin(ms, waiter, new Promise(() => {}));
}
