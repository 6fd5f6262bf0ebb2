import { describe } from "@effect/vitest"
import type { Effect, Scope } from "effect"
import { batches } from "./contract/batches.ts"
import { calls } from "./contract/calls.ts"
import { keys } from "./contract/keys.ts"
import { managers } from "./contract/managers.ts"
import { many } from "./contract/many.ts"
import { matches } from "./contract/matches.ts"
import { operators } from "./contract/operators.ts"
import { payloads } from "./contract/payloads.ts"
import { payments } from "./contract/payments.ts"
import { releases } from "./contract/releases.ts"
import { runners } from "./contract/runners.ts"
import { running } from "./contract/running.ts"
import { sharing } from "./contract/sharing.ts"
import { standing } from "./contract/standing.ts"
import { testOn } from "./contract/fixtures.ts"
import { tenants } from "./contract/tenants.ts"
import type { Databases } from "./program.ts"

const parts = {
  running,
  managers,
  calls,
  payloads,
  tenants,
  matches,
  operators,
  many,
  runners,
  releases,
  sharing,
  standing,
  payments,
  keys,
  batches,
}

/**
 * What actions do whatever database they write. `make` makes empty databases, each time it is run.
 *
 * @param only the parts that the kind of database makes a difference to; all unless set
 */
export const actionsContract = (
  make: Effect.Effect<Databases, never, Scope.Scope>,
  only: ReadonlyArray<keyof typeof parts> = Object.keys(parts) as Array<keyof typeof parts>,
): void => {
  for (const part of only) describe(part, () => parts[part](testOn(make)))
}
