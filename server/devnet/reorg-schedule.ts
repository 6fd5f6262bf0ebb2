import { Clock, Context, Effect } from "effect"

/** When the devnet reorganises next, in ms since 1970. Null outside the `devnet` command. */
export const ReorgSchedule = Context.Reference<{ dueAt: number } | null>("blockwatcher/ReorgSchedule", {
  defaultValue: () => null,
})

export const announceReorg = Effect.fnUntraced(function* (inMs: number) {
  const schedule = yield* ReorgSchedule
  if (schedule !== null) schedule.dueAt = (yield* Clock.currentTimeMillis) + inMs
})
