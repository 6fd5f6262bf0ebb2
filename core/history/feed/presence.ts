/*
 * Tells other processes and the operator that a Stream is open. Its rows hold back pruning, show its progress in `status`,
 * and let an older release know that a newer one writes to its table. They expire unless it renews them.
 */
import { Clock, Effect } from "effect"
import { firstFew } from "../../base/text.ts"
import { backgroundJob } from "../../plugin/background-job.ts"
import { makeTrouble, type TroubleCause } from "../../plugin/trouble.ts"
import type { OpenStream } from "../../storage/operations/streams.ts"
import { Storage } from "../../storage/storage.ts"

/** How often a Stream's state is looked at. */
const BEAT = "2 seconds"

/** How often its rows are stored if nothing has changed, and how long they then last, in ms. */
const RENEW_MS = 15_000
const LASTS_MS = 60_000

/** A database that hangs must not hold up the end of a Stream. */
const CLOSE_WAIT = "2 seconds"

type NetworkRow = Pick<OpenStream, "network"> & Partial<Pick<OpenStream, "heldPosition" | "scanned" | "scansTo">>

export interface Presence {
  readonly networks: ReadonlyArray<NetworkRow>
  readonly trouble: { readonly cause: TroubleCause; readonly detail: string } | null
}

/** Shows the trouble of a Stream as a fault until the scope closes, and logs it when it begins. */
export const makeStreamTrouble = Effect.fnUntraced(function* (monitors: ReadonlyArray<string>) {
  const names = firstFew(monitors, 5)
  const setTrouble = yield* makeTrouble({ task: `stream of ${names}` })
  let last: TroubleCause | null = null
  return Effect.fnUntraced(function* (trouble: Presence["trouble"]) {
    const text = trouble && `the Stream of ${names} ${trouble.detail}`
    setTrouble(trouble?.cause ?? null, text ?? undefined)
    if (trouble !== null && trouble.cause !== last) yield* Effect.logWarning(text)
    last = trouble?.cause ?? null
  })
})

/** Stores the rows of a Stream before it returns, and keeps them and its fault up to date until the scope closes. */
export const keepPresence = Effect.fnUntraced(function* (
  monitors: ReadonlyArray<string>,
  identity: Pick<OpenStream, "lineage" | "definitions" | "since">,
  look: Effect.Effect<Presence>,
) {
  const storage = yield* Storage
  const setTrouble = yield* makeStreamTrouble(monitors)
  const own = { ...identity, reader: crypto.randomUUID(), monitors: firstFew(monitors, 5) }
  let stored = { text: "", at: 0 }

  const beat = Effect.gen(function* () {
    const { networks, trouble } = yield* look
    yield* setTrouble(trouble)
    const text = JSON.stringify(networks)
    const at = yield* Clock.currentTimeMillis
    if (text === stored.text && at - stored.at < RENEW_MS) return
    const blank = { ...own, heldPosition: null, scanned: null, scansTo: null, until: at + LASTS_MS }
    yield* storage.putOpenStreams(
      networks.map((network) => ({ ...blank, ...network })),
      at,
    )
    stored = { text, at }
  })

  yield* Effect.addFinalizer(() =>
    storage.closeStream(own.reader).pipe(Effect.interruptible, Effect.timeout(CLOSE_WAIT), Effect.ignore),
  )
  yield* beat
  yield* Effect.forkScoped(backgroundJob("note that a Stream is open", beat, { before: BEAT }))
})
