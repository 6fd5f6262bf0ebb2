import { assert } from "@effect/vitest"
import { Effect } from "effect"
import type { Gate } from "../../../../core/model/policy.ts"
import { at, batch, hit, match, monitor, network } from "../builders.ts"
import { all, settleAll, started, rollBack, type Test } from "./steps.ts"

/** The part of the contract about retractions that died. */
export const deadRetractions = (test: Test): void => {
  test("a dead retraction tells whether its receiver may have a later life of the match", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      const commit = (...primaries: Array<number>) =>
        storage.commitBatch(owner, batch(primaries.map((primary) => match(at(primary)))))
      const read = (after = 0, limit = 10) => storage.deadRetractions("net", "log", { after, limit })
      const laterLives = Effect.map(read(), (found) => found.map(({ laterLife }) => laterLife))
      yield* settleAll(owner, (yield* commit(2, 3, 4, 5, 6)).rows)
      yield* rollBack(owner, at(1, 9))
      yield* settleAll(owner, yield* storage.undelivered("net", "log", all), "transient: sink down")
      const [delivered, failed, heldBack] = (yield* commit(2, 3, 4, 5)).rows
      const outcomes = [
        { seq: delivered!.seq, state: "delivered", attempts: 1, reason: null },
        { seq: failed!.seq, state: "dead", attempts: 1, reason: "transient: down" },
        { seq: heldBack!.seq, state: "dead", attempts: 0, reason: "transient: down" },
      ] as const
      yield* storage.settle(owner, { outcomes, offered: [] })
      assert.deepStrictEqual(yield* laterLives, ["sent", "sent", "unsent", "unsent", "none"])
      const [first, second] = yield* read()
      assert.deepInclude(first, { matchId: "m-2-0", life: 1, reason: "transient: sink down" })
      assert.deepStrictEqual(yield* read(first!.died, 1), [second!])

      // Pruning removes the later life that was delivered.
      yield* commit(100)
      yield* storage.checkpoint(owner, at(100))
      const prune = storage.prune(owner, { journalDepth: 1, actionRetention: 0, feedRetention: 1, limit: 100 })
      yield* Effect.repeat(prune, { while: (hasMore) => hasMore })
      assert.deepStrictEqual(yield* laterLives, ["unknown", "sent", "unknown", "unknown", "unknown"])
    }))

  test("a dead letter has its stored cause whatever its reason says, and otherwise what an earlier release meant", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      const time = "2026-01-02T03:04:05.678Z"
      const refused = `permanent: HTTP 401; sent again when the secret changes, which was read at ${time}`
      const deaths = [
        { reason: "reworded", cause: "transient" },
        { reason: "transient: says the receiver", cause: "permanent" },
        { reason: "transient: down" },
        { reason: "rate_limited: later" },
        { reason: "permanent: HTTP 400: transient: no" },
        { reason: refused },
      ] as const
      const failed = match(at(9), { failure: refused })
      const { rows } = yield* storage.commitBatch(owner, batch([...deaths.map((_, i) => match(at(i + 1))), failed]))
      const outcomes = deaths.map((death, i) => ({ seq: rows[i]!.seq, state: "dead" as const, attempts: 1, ...death }))
      yield* storage.settle(owner, { outcomes, offered: [] })
      const letters = yield* storage.deadLetters({ network: "net" }, { after: 0, limit: 10 })
      assert.deepStrictEqual(
        letters.map(({ cause }) => cause),
        ["permanent", "transient", "permanent", "transient", "transient", "permanent", `secret:${time}`],
      )
      yield* storage.replayed(owner, { ...outcomes[0]!, cause: "secret:now" })
      assert.deepInclude(yield* storage.deadLetter("net", rows[0]!.seq), { reason: "reworded", cause: "secret:now" })
    }))

  test("a dead retraction of a survivor is not owed again while its match stands in a later life", () =>
    Effect.gen(function* () {
      const { storage, owner } = yield* started()
      yield* storage.change({
        putNetworks: [network("net")],
        putMonitors: [monitor("transfers", {}, { matchRevision: "r1" })],
      })
      const gate: Gate = { type: "threshold", count: 2, windowMs: 1000, by: null }
      const hitAt = (primary: number) => hit(at(primary), gate, { time: primary })
      // 1 and 20 are one emission; a fork takes 20 back, and the sink hears of neither retraction.
      const first = yield* storage.commitBatch(owner, batch([hitAt(1), hitAt(20)]))
      yield* settleAll(owner, first.rows)
      yield* rollBack(owner, at(10, 9))
      yield* settleAll(
        owner,
        yield* storage.undelivered("net", "log", { ...all, kind: "retracted" }),
        "transient: sink down",
      )
      // 1 and 12 are the next emission: 1 stands in its second life, and the sink has heard of it.
      const second = yield* storage.commitBatch(owner, batch([hitAt(12)]))
      assert.deepStrictEqual(
        second.rows.map(({ matchId, life }) => [matchId, life]),
        [
          ["m-1-0", 2],
          ["m-12-0", 1],
        ],
      )
      yield* settleAll(owner, second.rows)
      yield* storage.commitBatch(owner, batch([], { upTo: at(20, 9) }))
      // A fork behind both.
      yield* rollBack(owner, at(15, 9))
      const undelivered = yield* storage.undelivered("net", "log", { ...all, kind: "retracted" })
      assert.deepStrictEqual(
        undelivered.map(({ matchId, life }) => [matchId, life]),
        [["m-20-0", 1]],
      )
    }))
}
