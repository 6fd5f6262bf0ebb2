/* Today's code continues the exchange of 0.13.0. exchange/transfers.ts says what each amount stands for. */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { declareSharedChecks } from "./exchange/checks.ts"
import { ORIGINS, recordingOf } from "./exchange/origins.ts"
import type { StreamItem } from "./exchange/program.ts"
import { PROGRAM } from "./exchange/services.ts"
import { continueExchange, replayByHand, resumeStreams, SINKS_WITH_DEAD_LETTERS, STREAMS } from "./exchange/steps.ts"

const release = "0.13.0"

/** The deposits that 0.13.0 would have credited by the times of their blocks. They now wait for the operator. */
const SENT = ["123", "124", "129"]

/** The deposits that 0.13.0 had not read yet, in the order of their delivery. */
const UNREAD = ["112", "113", "114", "115", "117", "121", "122", "125", ...SENT, "130"]

/** Those that are credited after the upgrade. */
const DUE = ["110", "111", ...UNREAD]

const RETRACTIONS = ["retracted", "retracted"]

/** The dead payments and retractions that 0.13.0 would have replayed by itself. */
const OWED = {
  ledger: ["2", "3", ...RETRACTIONS],
  flaky: [...RETRACTIONS, "6", "108", "109", "110", "111"],
  paused: ["1", "2", "3", "4", ...RETRACTIONS, "6", "108", "109", "110", "111"],
  throttled: ["4", "110", "111"],
}

const DEPOSITS = ["1", "2", "3", "4", "6", "108", "109", ...DUE]

/** The payments that each Stream has on the final chain. */
const CANONICAL = { deposits: DEPOSITS, payments: [...DEPOSITS, "7", "119", "128"] }

/** The amounts that a consumer holds if it follows the guide, except that it does not look out for repeats. */
const heldAfter = (items: ReadonlyArray<StreamItem>): Array<string> => {
  let held: Array<Extract<StreamItem, { readonly id: string }>> = []
  for (const item of items) {
    if (item.type === "reset") held = held.filter(({ block }) => block <= item.after)
    else if (item.type === "retracted") held = held.filter(({ id }) => id !== item.id)
    else held.push(item)
  }
  return held.map(({ amount }) => amount)
}

const isSentByOperator = (item: StreamItem) => item.type === "match" && [...SENT, "128"].includes(item.amount)

/** The items without their positions. What the operator has sent comes last, because 0.13.0 has delivered it by itself. */
const inOrderOfRelease = (items: ReadonlyArray<StreamItem>) =>
  [...items.filter((item) => !isSentByOperator(item)), ...items.filter(isSentByOperator)].map((item) => ({
    ...item,
    position: null,
  }))

for (const { name, engine, isRestored, open } of ORIGINS)
  describe(`the exchange of ${release}, from its ${name}`, { tags: [engine] }, () => {
    const recording = recordingOf(release, engine)
    const { before } = recording
    // After a loss, a consumer may also have read what 0.13.0 stored after its backup.
    const saved = isRestored ? recording.streams! : before.streams!

    const run = Effect.gen(function* () {
      const replays = isRestored ? { withRound: SINKS_WITH_DEAD_LETTERS } : { replaysOld: true }
      const origin = yield* open(release)
      const { exchange, setAside, after } = yield* continueExchange({
        ...origin,
        ...replays,
        isRestored,
        release,
        program: PROGRAM,
        sends: [...SENT.map((amount) => `${amount} actions`), "128 treasury"],
      })
      return {
        ...after,
        setAside,
        resumed: yield* resumeStreams(exchange, saved),
        replayed: yield* replayByHand(exchange),
      }
    })
    let today: Effect.Success<typeof run>

    beforeAll(async () => {
      today = await run.pipe(Effect.scoped, Effect.runPromise)
    })

    declareSharedChecks(recording, () => today, DUE)

    it("sets aside only what depends on the changes during the outage, and nothing from the blocks that were read", () => {
      const unsure = [
        "123 actions",
        "124 actions",
        "124 treasury",
        "126 actions",
        "127 actions",
        "128 actions",
        "128 treasury",
        // Its block follows the head that the node tells after the outage, but is older than that answer.
        "129 actions",
      ]
      assert.sameMembers(
        today.setAside,
        unsure.map((one) => `${one} list_change_unsure`),
      )
    })

    if (isRestored)
      it("keeps each dead match through a round of automatic replays, and resends only the retractions of the outage", () => {
        const dead = before.deadLetters.filter(({ kind }) => kind === "MATCH")
        assert.includeDeepMembers(today.deadLetters, dead)
        for (const sink of ["ledger", "paused", "throttled"]) assert.sameMembers(today.sent[sink]!, UNREAD, sink)
        assert.sameMembers(today.sent["flaky"]!, [...RETRACTIONS, ...UNREAD])
      })
    else
      it("replays each dead payment and retraction once by itself, except the payment that was refused with 422", () => {
        for (const [sink, owed] of Object.entries(OWED))
          assert.sameMembers(today.sent[sink]!, [...owed, ...UNREAD], sink)
        assert.sameDeepMembers(today.deadLetters, recording.after.deadLetters)
      })

    it("has sent each dead payment once when the operator has replayed the rest, and no retracted one", () => {
      for (const [sink, owed] of Object.entries({ ...OWED, ledger: [...OWED.ledger, "4"] }))
        assert.sameMembers(today.replayed.sent[sink]!, [...owed, ...UNREAD], sink)
    })

    it("sends a durable sink its backlog once, in order", () => {
      assert.deepStrictEqual(today.sent["durable"], [...RETRACTIONS, "6", "108", "109", ...DUE])
    })

    it("gives the wallets only the later payments to the addresses that have moved", () => {
      assert.deepStrictEqual(today.sent["treasury"], ["119", "128"])
    })

    it("leaves the parked payouts to the operator, also the reward of a deposit that has returned", () => {
      const { parked, called } = today.beforeResolving
      assert.sameMembers(parked, ["parked-paid", "parked-unpaid", "reward-6"])
      // The network reads on meanwhile, so the rewards of some new deposits may have been paid.
      const older = called.filter((id) => !DUE.some((amount) => id === `reward-${amount}`))
      assert.sameMembers(older, isRestored ? [] : ["in-flight", "failed-once", "unsent"])
    })

    it.each(STREAMS)("continues the Stream of %s from each saved position, without a hole or a double", (stream) => {
      assert.isNotEmpty(saved[stream])
      for (const [i, items] of today.resumed[stream].entries()) {
        const all = [...saved[stream].slice(0, i + 1), ...items]
        assert.sameMembers(heldAfter(all), CANONICAL[stream], `after item ${i}`)
        if (!isRestored) assert.deepStrictEqual(inOrderOfRelease(all), inOrderOfRelease(recording.streams![stream]))
      }
    })
  })
