import { Effect } from "effect"
import type { Mutant } from "../mutants.ts"

const resumesLate: Mutant = {
  name: "a backfill resumes after the block at its position",
  needsBackfills: true,
  about: new Set(["Crash"]),
  shows: /the backfill of .* lost/,
  storage: ({ rereads }) => ({
    rereads: (networks) =>
      Effect.map(rereads(networks), (jobs) =>
        jobs.map((job) => (job.next > job.from ? { ...job, next: job.next + 1 } : job)),
      ),
  }),
}

const unordered: Mutant = {
  name: "a backfill commits a piece in the wrong order",
  needsBackfills: true,
  about: new Set(["Pause"]),
  shows: /the backfill of .* out of order|past-\d+: .* came behind/,
  storage: ({ commitLate }) => ({
    commitLate: (owner, { backfill, ...input }) =>
      commitLate(owner, {
        ...input,
        ...(backfill && { backfill: { ...backfill, emissions: backfill.emissions.toReversed() } }),
      }),
  }),
}

export const BACKFILL_MUTANTS: ReadonlyArray<Mutant> = [resumesLate, unordered]
