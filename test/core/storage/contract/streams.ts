import { assert } from "@effect/vitest"
import { Clock, Effect } from "effect"
import type { OpenStream } from "../../../../core/storage/operations/streams.ts"
import { type Owner, Storage } from "../../../../core/storage/storage.ts"
import { at, batch, late, match, monitor, network } from "../builders.ts"
import { claim, deliveredRange, everything, retractAll, started, type Test } from "./steps.ts"

const openStream = (reader: string, over: Partial<OpenStream> = {}): OpenStream => ({
  network: "net",
  reader,
  monitors: "transfers",
  lineage: null,
  definitions: null,
  since: 0,
  heldPosition: null,
  scanned: null,
  scansTo: null,
  until: 1000,
  ...over,
})

/** Prunes all that it may, and returns the position of the oldest item that is left. */
const pruneAll = Effect.fnUntraced(function* (owner: Owner) {
  const storage = yield* Storage
  while (yield* storage.prune(owner, { journalDepth: 10, feedRetention: 0, actionRetention: 0, limit: 1000 }));
  const [oldest] = yield* storage.feedPage({ network: owner.network, ...everything })
  return oldest!.position
})

/** The part of the contract about what Streams read and store. */
export const streams = (test: Test): void => {
  test("a snapshot has a network's progress, its hashes, and those of the monitors that exist", () =>
    Effect.gen(function* () {
      const storage = yield* Storage
      assert.isNull(yield* storage.networkSnapshot("net", ["m"], 1))
      const owner = yield* claim(storage)
      const blank = { feedPosition: 0, deletedAt: 0, isRollingBack: false, anchor: null, hash: null, monitors: [] }
      assert.deepStrictEqual(yield* storage.networkSnapshot("net", ["m"], 1), {
        ...blank,
        start: null,
        committed: null,
        confirmedHead: null,
      })

      yield* storage.begin(owner, at(0))
      yield* storage.change({ putMonitors: [monitor("m"), monitor("unasked"), monitor("far", { network: "other" })] })
      const anchors = [
        { primary: 4, hash: "four" },
        { primary: 5, hash: "five" },
      ]
      const effective = [{ monitor: "m", matchRevision: "r1", from: at(2) }]
      yield* storage.commitBatch(
        owner,
        batch([match(at(3)), match(at(4))], { upTo: at(5), confirmedHead: 9, anchors, effective }),
      )
      const { monitors, ...ofNetwork } = (yield* storage.networkSnapshot("net", ["m", "far", "unknown"], 4))!
      assert.deepStrictEqual(ofNetwork, {
        start: at(0),
        committed: at(5),
        confirmedHead: 9,
        feedPosition: 2,
        deletedAt: 0,
        isRollingBack: false,
        anchor: anchors[1]!,
        hash: "four",
      })
      assert.sameDeepMembers(
        [...monitors],
        [
          { id: "m", network: "net", matchRevision: "r1", effectiveFrom: at(2) },
          { id: "far", network: "other", matchRevision: "r1", effectiveFrom: null },
        ],
      )

      yield* storage.invalidate(owner, { from: at(3), cause: "reorg" })
      assert.deepInclude(yield* storage.networkSnapshot("net", [], 3), {
        isRollingBack: true,
        hash: null,
        monitors: [],
      })
    }))

  test("late matches are found by their blocks or their positions, until they are retracted", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      const anchors = [2, 4, 6].map((primary) => ({ primary, hash: `h${primary}` }))
      yield* storage.commitBatch(owner, batch([match(at(3))], { upTo: at(9), anchors }))
      yield* storage.commitLate(owner, late(anchors.map(({ primary, hash }) => ({ ...match(at(primary)), hash }))))
      const blocksOf = (among: Parameters<typeof storage.lateMatches>[1]) =>
        Effect.map(storage.lateMatches("net", among), (found) => found.map(({ cursor }) => cursor.primary))

      const { monitor, revision, cursor, time, payload } = match(at(4))
      assert.deepStrictEqual(yield* storage.lateMatches("net", { blocks: { from: 3, to: 5 } }), [
        { monitor, revision, cursor, time, payload, position: 3, life: 1, isBackfilled: false },
      ])
      assert.sameMembers(yield* blocksOf({ blocks: { from: 2, to: 6 } }), [2, 4, 6])
      assert.deepStrictEqual(yield* blocksOf({ after: 0, upTo: 3, limit: 9 }), [2, 4])
      assert.deepStrictEqual(yield* blocksOf({ after: 2, upTo: 4, limit: 9 }), [4, 6])
      assert.deepStrictEqual(yield* blocksOf({ after: 0, upTo: 4, limit: 1 }), [2])
      assert.isEmpty(yield* storage.lateMatches("other", { after: 0, upTo: 9, limit: 9 }))

      yield* storage.invalidate(owner, { from: at(3), cause: "reorg" })
      yield* retractAll(owner)
      assert.deepStrictEqual(yield* blocksOf({ blocks: { from: 0, to: 9 } }), [2])
      assert.deepStrictEqual(yield* blocksOf({ after: 0, upTo: 9, limit: 9 }), [2])
    }))

  test("a deleted network leaves the position of each monitor's last item, also of a pruned one or a retraction", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      yield* storage.change({ putNetworks: [network("net")] })
      yield* storage.commitBatch(owner, batch([match(at(1), { monitor: "pruned", sinks: [] })]))
      yield* deliveredRange(owner, 2, 30)
      assert.isAbove(yield* pruneAll(owner), 1)
      yield* storage.commitBatch(owner, batch([match(at(31), { monitor: "retracted" })]))
      yield* storage.invalidate(owner, { from: at(30), cause: "reorg" })
      yield* retractAll(owner)
      assert.isEmpty(yield* storage.deletedItems())

      yield* storage.change({ deleteNetworks: ["net"] })
      const ends = Object.entries({ pruned: 1, transfers: 30, retracted: 32, "": 33 })
      assert.sameDeepMembers(
        [...(yield* storage.deletedItems())],
        ends.map(([monitor, position]) => ({ network: "net", monitor, position })),
      )
      yield* storage.change({ putNetworks: [network("net")] })
      yield* claim(storage)
      assert.deepInclude(yield* storage.networkSnapshot("net", [], -1), { deletedAt: 33, feedPosition: 33 })
    }))

  test("the rows of an open Stream are renewed, and end when it closes or they expire", () =>
    Effect.gen(function* () {
      const storage = yield* Storage
      const identity = { lineage: "table", definitions: "v1", since: 1_700_000_000_000 }
      const rows = [openStream("a", identity), openStream("b"), openStream("a", { ...identity, network: "other" })]
      yield* storage.putOpenStreams(rows, 0)
      assert.deepStrictEqual(yield* storage.openStreams(999), rows)
      assert.isEmpty(yield* storage.openStreams(1000))

      yield* storage.closeStream("a")
      const renewed = openStream("b", { heldPosition: 7, scanned: 10, scansTo: 20, until: 2000 })
      yield* storage.putOpenStreams([renewed], 500)
      assert.deepStrictEqual(yield* storage.openStreams(500), [renewed])
      yield* storage.putOpenStreams([], 2000)
      assert.isEmpty(yield* storage.openStreams(0))
    }))

  test("pruning keeps the items after the lowest position that an open Stream of the network holds", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      yield* deliveredRange(owner, 1, 30)
      const now = yield* Clock.currentTimeMillis
      const until = now + 60_000
      const rows = [
        openStream("slow", { heldPosition: 5, until }),
        openStream("faster", { heldPosition: 8, until }),
        openStream("scanning", { until }),
        openStream("expired", { heldPosition: 1, until: now }),
        openStream("elsewhere", { network: "other", heldPosition: 1, until }),
      ]
      yield* storage.putOpenStreams(rows, now)
      assert.strictEqual(yield* pruneAll(owner), 6)
      yield* storage.closeStream("slow")
      assert.strictEqual(yield* pruneAll(owner), 9)
      yield* storage.closeStream("faster")
      assert.strictEqual(yield* pruneAll(owner), 20)
    }))
}
