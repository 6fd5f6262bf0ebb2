import { Clock, Context, Effect, Layer } from "effect"
import { firstFew } from "../../core/base/for-server.ts"
import { type Problem, problemText } from "../../core/model/for-server.ts"
import { makeTrouble } from "../../core/plugin/for-server.ts"

export interface RefusedSeeds {
  /** Since when the files are refused, in ms since 1970. */
  readonly since: number
  readonly problems: ReadonlyArray<Problem>
}

/** Whether the seed files on disk are refused. The default is for programs that follow no seed files. */
export const SeedStatus = Context.Reference<{
  readonly refused: Effect.Effect<RefusedSeeds | null>
  /** Records the problems of the latest read; none if the files were accepted. */
  readonly report: (problems: ReadonlyArray<Problem>) => Effect.Effect<void>
}>("blockwatcher/SeedStatus", { defaultValue: () => ({ refused: Effect.succeed(null), report: () => Effect.void }) })

export const seedStatusLayer = Layer.effect(
  SeedStatus,
  Effect.map(makeTrouble(), (setTrouble) => {
    let refused: RefusedSeeds | null = null
    return {
      refused: Effect.sync(() => refused),
      report: (problems: ReadonlyArray<Problem>) =>
        Effect.map(Clock.currentTimeMillis, (now) => {
          refused = problems.length === 0 ? null : { since: refused?.since ?? now, problems }
          setTrouble(refused === null ? null : "seeds_refused", firstFew(problems.map(problemText), 3))
        }),
    }
  }),
)
