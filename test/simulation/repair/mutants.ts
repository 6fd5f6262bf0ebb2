import type { Mutant } from "../mutants.ts"

export const REPAIR_MUTANTS: ReadonlyArray<Mutant> = [
  {
    name: "a repair leaves out the first match of each piece",
    needsRepairs: true,
    about: new Set(["Monitor"]),
    shows: /^(guide|books|actions): lost: deposits/,
    storage: ({ mintLate }) => ({
      mintLate: (owner, { backfill, ...input }) =>
        mintLate(owner, {
          ...input,
          ...(backfill && { backfill: { ...backfill, emissions: backfill.emissions.slice(1) } }),
        }),
    }),
  },
]
