import { Effect, Iterable } from "effect"
import { OwnedNetwork } from "../../delivery/owned-network.ts"
import { untilStored } from "../../delivery/until-stored.ts"
import { UNSTARTED } from "../../storage/operations/alerts.ts"
import { type KeyState, Storage } from "../../storage/storage.ts"
import { MINT } from "../chunks.ts"
import type { Pass } from "./batch.ts"
import type { OpenSeries } from "./fold.ts"
import { isUnlisted } from "./key-lists.ts"

/** The states of those keys that have a row. */
const statesOf = Effect.fnUntraced(function* (series: OpenSeries, keys: ReadonlyArray<string>) {
  if (keys.length === 0) return []
  const storage = yield* Storage
  const { network, status } = yield* OwnedNetwork
  const wanted = keys.map((key) => ({ series: series.id, key }))
  return yield* storage.keyStates(network, wanted).pipe(untilStored(status))
})

/** Starts clocks at the time before a batch. */
const start = Effect.fnUntraced(function* (
  { batch, before, fold, blocks, mint }: Pass,
  series: OpenSeries,
  rows: ReadonlyArray<Pick<KeyState, "key" | "cursor">>,
) {
  if (rows.length === 0) return
  const since = (yield* blocks.atOrNext(before.primary)).time ?? batch.times!.at(-1)!.time!
  for (const { key, cursor } of rows) fold.start(series, key, cursor, since)
  yield* mint(before, fold.take())
})

const join = Effect.fnUntraced(function* (pass: Pass, series: OpenSeries, keys: ReadonlyArray<string>) {
  const stored = new Set((yield* statesOf(series, keys)).map(({ key }) => key))
  const rows = keys.flatMap((key) => (stored.has(key) ? [] : [{ key, cursor: pass.before }]))
  yield* start(pass, series, rows)
})

/** Starts the clocks that a rollback has stopped, and the only clock of a gate without keys. */
export const startClocks = Effect.fnUntraced(function* (pass: Pass, series: OpenSeries) {
  const storage = yield* Storage
  const { network, status } = yield* OwnedNetwork
  if (series.keyLists === null) yield* join(pass, series, [""])
  while (true) {
    const waiting = yield* storage.waitingKeys(network, series.id, MINT).pipe(untilStored(status))
    const stopped = waiting.filter(({ since }) => since === UNSTARTED)
    if (stopped.length === 0) return
    yield* start(pass, series, stopped)
  }
})

/**
 * Applies the changes of a series' lists. Returns whether keys were removed.
 *
 * @param when the batch that is about to be folded. Otherwise keys that joined wait for the next one, which tells the
 * time. During a fold, the rest of it may store a removed key again, so the change is applied once more afterwards.
 */
export const followLists = Effect.fnUntraced(function* (
  series: OpenSeries,
  when: Pass | "between batches" | "during a fold",
) {
  const pass = typeof when === "string" ? null : when
  const { keyLists, listVersion, testedVersion } = series
  if (keyLists === null || keyLists.version() <= Math.min(listVersion, testedVersion)) return false
  const version = keyLists.version()
  const storage = yield* Storage
  const { network, owner, status } = yield* OwnedNetwork
  let ended: number | null = null
  const removeUnlisted = Effect.fnUntraced(function* (states: ReadonlyArray<KeyState>) {
    const keys = states.filter((state) => isUnlisted(series, state)).map(({ key }) => key)
    if (keys.length > 0) ended = yield* storage.removeKeys(owner, series, keys, ended).pipe(untilStored(status))
    yield* Effect.yieldNow
  })

  for (const keys of Iterable.chunksOf(keyLists.changedKeys(listVersion), MINT)) {
    yield* removeUnlisted(
      yield* statesOf(
        series,
        keys.filter((key) => keyLists.wasRemovedAfter(key, listVersion)),
      ),
    )
    if (pass !== null && series.expectsKeys) yield* join(pass, series, keys.filter(keyLists.hasKey))
  }
  for (let from = keyLists.dropsEvents(testedVersion) ? "" : undefined; from !== undefined;) {
    const states: ReadonlyArray<KeyState> = yield* storage
      .activeKeys(network, series.id, from, MINT + 1)
      .pipe(untilStored(status))
    yield* removeUnlisted(states)
    from = states[MINT]?.key
  }
  if (when === "during a fold") return ended !== null
  series.testedVersion = version
  if (version > listVersion && (pass !== null || !series.expectsKeys)) {
    yield* storage.setListVersion(owner, series.id, version).pipe(untilStored(status))
    series.listVersion = version
  }
  return ended !== null
})
