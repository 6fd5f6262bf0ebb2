/* Today's code continues the exchange of 0.12.0. exchange/transfers.ts says what each amount stands for. */
import { assert, beforeAll, describe, it } from "@effect/vitest"
import { Effect } from "effect"
import { declareSharedChecks } from "./exchange/checks.ts"
import { ORIGINS, recordingOf } from "./exchange/origins.ts"
import { PROGRAM } from "./exchange/services.ts"
import { continueExchange, type Recording, SINKS_WITH_DEAD_LETTERS } from "./exchange/steps.ts"

const release = "0.12.0"

/** The deposits that are due after the upgrade. 0.12.0 has dropped 113, whose address left without `afterHead`. */
const DUE = ["110", "111", "112", "114", "115", "117", "121", "122"]

/** Those that 0.12.0 had not read yet. */
const UNREAD = DUE.slice(2)

for (const { name, engine, isRestored, open } of ORIGINS)
  describe(`the exchange of ${release}, from its ${name}`, { tags: [engine] }, () => {
    const recording = recordingOf(release, engine)
    const { before, after: released } = recording
    let today: Recording["after"]
    let setAside: ReadonlyArray<string>

    beforeAll(async () => {
      const continued = Effect.flatMap(open(release), (origin) =>
        continueExchange({ ...origin, isRestored, release, program: PROGRAM, withRound: SINKS_WITH_DEAD_LETTERS }),
      )
      ;({ after: today, setAside } = await continued.pipe(Effect.scoped, Effect.runPromise))
    })

    declareSharedChecks(recording, () => today, DUE)

    it("sets aside the waiting deposit that the release would have dropped", () => {
      assert.deepStrictEqual(setAside, ["113 actions former_recipient"])
    })

    it("keeps each dead match, and sends none of them in a round of automatic replays", () => {
      const dead = before.deadLetters.filter(({ kind }) => kind === "MATCH")
      assert.includeDeepMembers(today.deadLetters, dead)
      for (const sink of ["ledger", "paused", "throttled"]) assert.sameMembers(today.sent[sink]!, UNREAD, sink)
    })

    it("resends the retraction that had failed in an outage, and not one that was refused", () => {
      assert.sameMembers(today.sent["flaky"]!, ["retracted", ...UNREAD])
      assert.sameDeepMembers(today.deadLetters, released.deadLetters)
    })

    it("sends a durable sink its backlog once, in order", () => {
      assert.deepStrictEqual(today.sent["durable"], ["retracted", "108", "109", ...DUE])
    })

    it("gives the wallets only the later payment to the address that has moved", () => {
      assert.deepStrictEqual(today.sent["treasury"], ["119"])
    })

    it("leaves the parked payouts to the operator", () => {
      assert.sameMembers(today.beforeResolving.parked, ["parked-paid", "parked-unpaid"])
      assert.sameMembers(today.beforeResolving.called, isRestored ? [] : ["in-flight", "failed-once", "unsent"])
    })
  })
