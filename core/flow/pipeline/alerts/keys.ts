import { Effect, Iterable } from "effect"
import { OwnedNetwork } from "../../ownership/owned-network.ts"
import { type KeyState, UNSTARTED } from "../../../rules/gates/alert-state.ts"
import type { KeyLists } from "../../../rules/gates/observation.ts"
import { COMMIT_SIZE } from "../chunks.ts"
import type { Pass } from "./pass.ts"
import type { OpenSeries } from "../../../rules/gates/fold.ts"
import { isUnlisted } from "./key-lists.ts"

/** Reads the stored states of these keys of a series. A key without a row is left out. */
const statesOf = Effect.fnUntraced(function* (series: OpenSeries, keys: ReadonlyArray<string>) {
  if (keys.length === 0) return []
  const { network, storage } = yield* OwnedNetwork
  const wanted = keys.map((key) => ({ series: series.id, key }))
  return yield* storage.keyStates(network, wanted)
})

/** Starts the clocks of keys. */
const start = Effect.fnUntraced(function* (
  { batch, before, fold, blocks, commit, clockStartOf }: Pass,
  series: OpenSeries,
  rows: ReadonlyArray<Pick<KeyState, "key" | "cursor">>,
) {
  if (rows.length === 0) return
  const since = (yield* blocks.atOrNext(clockStartOf(series.monitor).primary)).time ?? batch.times!.at(-1)!.time!
  for (const { key, cursor } of rows) fold.start(series, key, cursor, since)
  yield* commit(before, fold.take())
})

const join = Effect.fnUntraced(function* (pass: Pass, series: OpenSeries, keys: ReadonlyArray<string>) {
  const stored = new Set((yield* statesOf(series, keys)).map(({ key }) => key))
  const { cursor } = pass.clockStartOf(series.monitor)
  const rows = keys.flatMap((key) => (stored.has(key) ? [] : [{ key, cursor }]))
  yield* start(pass, series, rows)
})

/** Starts the clocks that a rollback has stopped, and the only clock of a gate without keys. */
export const startClocks = Effect.fnUntraced(function* (pass: Pass, series: OpenSeries) {
  const { network, storage } = yield* OwnedNetwork
  if (series.keyLists === null) yield* join(pass, series, [""])
  while (true) {
    const waiting = yield* storage.waitingKeys(network, series.id, COMMIT_SIZE)
    const stopped = waiting.filter(({ since }) => since === UNSTARTED)
    if (stopped.length === 0) return
    yield* start(pass, series, stopped)
  }
})

/** What has changed in a series' lists up to `version`, and is not applied yet. */
interface ListChange {
  readonly keyLists: KeyLists
  readonly version: number
}

const changeOf = ({ keyLists, listVersion, testedVersion }: OpenSeries): ListChange | null =>
  keyLists === null || keyLists.version() <= Math.min(listVersion, testedVersion)
    ? null
    : { keyLists, version: keyLists.version() }

/** Removes the keys that a change has unlisted. Returns whether there were any. */
const removeKeys = Effect.fnUntraced(function* (series: OpenSeries, { keyLists }: ListChange) {
  const { network, owner, storage } = yield* OwnedNetwork
  let ended: number | null = null
  const removeAmong = Effect.fnUntraced(function* (states: ReadonlyArray<KeyState>) {
    const keys = states.filter((state) => isUnlisted(series, state)).map(({ key }) => key)
    if (keys.length > 0) ended = yield* storage.removeKeys(owner, series, keys, ended)
    yield* Effect.yieldNow
  })

  for (const keys of Iterable.chunksOf(keyLists.changedKeys(series.listVersion), COMMIT_SIZE)) {
    const left = keys.filter((key) => keyLists.wasRemovedAfter(key, series.listVersion))
    yield* removeAmong(yield* statesOf(series, left))
  }
  for (let from = keyLists.dropsEvents(series.testedVersion) ? "" : undefined; from !== undefined;) {
    const states: ReadonlyArray<KeyState> = yield* storage.activeKeys(network, series.id, from, COMMIT_SIZE + 1)
    yield* removeAmong(states)
    from = states[COMMIT_SIZE]?.key
  }
  return ended !== null
})

const joinKeys = Effect.fnUntraced(function* (pass: Pass, series: OpenSeries, { keyLists }: ListChange) {
  for (const keys of Iterable.chunksOf(keyLists.changedKeys(series.listVersion), COMMIT_SIZE)) {
    yield* join(pass, series, keys.filter(keyLists.hasKey))
    yield* Effect.yieldNow
  }
})

const storeListVersion = Effect.fnUntraced(function* (series: OpenSeries, version: number) {
  if (version <= series.listVersion) return
  const { owner, storage } = yield* OwnedNetwork
  yield* storage.setListVersion(owner, series.id, version)
  series.listVersion = version
})

/** Removes the keys that left, and starts the clocks of those that joined. Returns whether keys were removed. */
export const applyListsBeforeBatch = Effect.fnUntraced(function* (pass: Pass, series: OpenSeries) {
  const change = changeOf(series)
  if (change === null) return false
  const hasRemoved = yield* removeKeys(series, change)
  if (series.expectsKeys) yield* joinKeys(pass, series, change)
  series.testedVersion = change.version
  yield* storeListVersion(series, change.version)
  return hasRemoved
})

/**
 * Removes the keys that left, and returns whether there were any. Expected keys that joined wait for the next batch,
 * which tells the time.
 */
export const removeKeysBetweenBatches = Effect.fnUntraced(function* (series: OpenSeries) {
  const change = changeOf(series)
  if (change === null) return false
  const hasRemoved = yield* removeKeys(series, change)
  series.testedVersion = change.version
  if (!series.expectsKeys) yield* storeListVersion(series, change.version)
  return hasRemoved
})

/**
 * Removes the keys that left, and returns whether there were any. The rest of the fold may store such a key again, so
 * the change is left to be applied once more afterwards.
 */
export const removeKeysDuringFold = Effect.fnUntraced(function* (series: OpenSeries) {
  const change = changeOf(series)
  return change !== null && (yield* removeKeys(series, change))
})
