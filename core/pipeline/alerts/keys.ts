import { Effect } from "effect"
import { OwnedNetwork } from "../../delivery/owned-network.ts"
import { untilStored } from "../../delivery/until-stored.ts"
import { UNSTARTED } from "../../storage/operations/alerts.ts"
import { Storage } from "../../storage/storage.ts"
import type { Pass } from "./batch.ts"
import type { OpenSeries } from "./fold.ts"

/** Starts the clocks of expected keys at the time before a batch, unless they are running. */
export const startClocks = Effect.fnUntraced(function* (
  { batch, before, fold, blocks, mint }: Pass,
  series: OpenSeries,
  keys: ReadonlyArray<string>,
) {
  const storage = yield* Storage
  const { network, status } = yield* OwnedNetwork
  const wanted = keys.map((key) => ({ series: series.id, key }))
  const states = yield* storage.keyStates(network, wanted).pipe(untilStored(status))
  const running = new Set(states.flatMap(({ key, since }) => (since === UNSTARTED ? [] : [key])))
  const cursors = new Map(states.map(({ key, cursor }) => [key, cursor]))
  const missing = keys.filter((key) => !running.has(key))
  if (missing.length === 0) return
  const since = (yield* blocks.atOrNext(before.primary)).time ?? batch.times!.at(-1)!.time!
  for (const key of missing) fold.start(series, key, cursors.get(key) ?? before, since)
  yield* mint(before, fold.take())
})
