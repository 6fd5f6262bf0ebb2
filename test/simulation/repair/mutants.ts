import { Effect, Struct } from "effect"
import type { Mutant } from "../mutants.ts"

export const REPAIR_MUTANTS: ReadonlyArray<Mutant> = [
  {
    name: "a repair leaves out the first match of each piece",
    needsRepairs: true,
    about: new Set(["Monitor"]),
    shows: /^(guide|books|actions): lost: deposits/,
    storage: ({ commitLate }) => ({
      commitLate: (owner, { backfill, ...input }) =>
        commitLate(owner, {
          ...input,
          ...(backfill && { backfill: { ...backfill, emissions: backfill.emissions.slice(1) } }),
        }),
    }),
  },
  {
    name: "a backfill with again repeats nothing",
    needsRepairs: true,
    firstSeed: 6,
    about: new Set(["Chain"]),
    shows: /^guide: lost: deposits/,
    storage: ({ rereads }) => ({
      rereads: (networks) =>
        Effect.map(rereads(networks), (jobs) =>
          jobs.map((job) => (job.request ? { ...job, request: Struct.omit(job.request, ["again"]) } : job)),
        ),
    }),
  },
]
