/* The confirmer on a real database, step by step, so that a test decides what comes between a report and a release. */
import { assert, it } from "@effect/vitest"
import { Effect } from "effect"
import { OwnedNetwork } from "../../../../core/flow/ownership/owned-network.ts"
import { NetworkStatus } from "../../../../core/flow/ownership/status.ts"
import { retryingStorage } from "../../../../core/flow/ownership/until-stored.ts"
import { makeConfirmer } from "../../../../core/flow/pipeline/confirmer.ts"
import { NetworkMonitors } from "../../../../core/flow/pipeline/monitors.ts"
import type { Confirmations } from "../../../../core/model/confirmations.ts"
import { endOf } from "../../../../core/model/cursor.ts"
import { openStorage } from "../../../support/runtime.ts"
import { at, batch, lease, match } from "../../storage/builders.ts"

/** A network with one sink, whose waits a test may change. The sink's is null if it is deleted. */
const setUp = Effect.fnUntraced(function* (waits: { network: number; sink: number | null }) {
  const storage = yield* openStorage(":memory:")
  const owner = yield* storage.claim("net", lease())
  yield* storage.begin(owner, endOf(0))
  const status = new NetworkStatus()
  /** The blocks of the matches that the sink's worker has got. */
  const sent: Array<number> = []
  const asOwner = Effect.provideService(OwnedNetwork, {
    network: "net",
    owner,
    storage: retryingStorage(storage, status),
    status,
  } as OwnedNetwork["Service"])
  const confirmer = yield* makeConfirmer((items) =>
    Effect.sync(() => void sent.push(...items.map(({ row }) => row.cursor.primary))),
  ).pipe(
    asOwner,
    Effect.provideService(NetworkMonitors, {
      confirmationsOf: (_recipient: string): Confirmations | null => waits.sink,
      networkWait: (): Confirmations | null => waits.network,
      hasSink: (_sink: string) => waits.sink !== null,
    } as NetworkMonitors["Service"]),
  )
  let committed = endOf(0)
  const depthAt = (head: number) => ({ wait: waits.network, confirmed: head - waits.network, isAssumed: false })
  return {
    waits,
    commit: Effect.fnUntraced(function* (...blocks: ReadonlyArray<number>) {
      const matches = blocks.map((block) => match(at(block)))
      const { rows } = yield* storage.commitBatch(owner, batch(matches, { mustWait: confirmer.mustWait }))
      sent.push(...rows.map(({ cursor }) => cursor.primary))
      committed = endOf(blocks.at(-1)!)
    }),
    poll: (head: number) => asOwner(confirmer.notePoll(depthAt(head), committed)),
    report: (head: number) => confirmer.noteDepth({ latest: head }, depthAt(head), committed),
    expectSent: (...blocks: Array<number>) => Effect.map(confirmer.release, () => assert.deepStrictEqual(sent, blocks)),
  }
})

it.effect.each([
  { network: 0, sink: 3 },
  { network: 3, sink: 0 },
])("a report releases only the blocks that are deep enough, and were committed before it: %j", (waits) =>
  Effect.gen(function* () {
    const { commit, report, expectSent } = yield* setUp(waits)
    yield* commit(1, 2)
    report(4)
    yield* expectSent(1)
    report(100)
    // This block may be of another fork than the head of that report.
    yield* commit(3)
    yield* expectSent(1, 2)
    report(100)
    yield* expectSent(1, 2, 3)
  }),
)

it.effect("a sink that loses its wait needs no report, and a new match does not overtake those that waited", () =>
  Effect.gen(function* () {
    const { waits, commit, expectSent } = yield* setUp({ network: 0, sink: 3 })
    yield* Effect.andThen(commit(1), expectSent())
    waits.sink = 0
    yield* Effect.andThen(commit(2), expectSent(1, 2))
  }),
)

it.effect.each([0, 3])("nothing waits for a deleted sink, on a network with a wait of %i", (network) =>
  Effect.gen(function* () {
    const { commit, expectSent } = yield* setUp({ network, sink: null })
    yield* Effect.andThen(commit(1), expectSent(1))
  }),
)

it.effect("a node that lags holds nothing back after the network's wait was lowered", () =>
  Effect.gen(function* () {
    const { waits, commit, poll, expectSent } = yield* setUp({ network: 3, sink: 0 })
    yield* Effect.andThen(poll(13), commit(10))
    waits.network = 2
    yield* Effect.all([poll(11), commit(9), expectSent(10, 9)])
  }),
)
