// Compares CPU times within one run, so that the ratios hold on a busy machine too.

/** Does some work, and returns its CPU time in microseconds. */
export type Sample = () => Promise<number>;

export function cpuMicros(): number {
  const { user, system } = process.cpuUsage();
  return user + system;
}

/** Samples the mean time of some calls in this process, including its garbage collection. */
export function sampleOf(calls: number, call: () => unknown): Sample {
  return async () => {
    const began = cpuMicros();
    for (let i = 0; i < calls; i++) await call();
    return (cpuMicros() - began) / calls;
  };
}

/** Fewer rounds give a rough result sooner. */
const rounds = Number(process.env.ROUNDS ?? 11);

/** Prints the median time of each case, and the median of its ratios to the first case in the same round. */
export async function compare(title: string, cases: Record<string, Sample>, warmUpRounds = 4): Promise<void> {
  const all = Object.entries(cases).map(([name, sample]) => ({ name, sample, times: new Array<number>() }));
  for (let round = -warmUpRounds; round < rounds; round++) {
    // The order alternates, because a case pays for the garbage of the one before it.
    for (const { sample, times } of round % 2 === 0 ? all : all.toReversed()) {
      const time = await sample();
      if (round >= 0) times.push(time);
    }
  }
  console.log(title);
  for (const { name, times } of all) {
    const ratio = median(times.map((time, round) => time / (all[0]?.times[round] ?? NaN)));
    console.log(`  ${name.padEnd(44)} ${median(times).toFixed(0).padStart(8)} µs ${ratio.toFixed(2).padStart(7)}`);
  }
}

function median(values: readonly number[]): number {
  return values.toSorted((a, b) => a - b)[values.length >> 1] ?? NaN;
}
