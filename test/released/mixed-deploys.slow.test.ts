/* Rolling deploys between 0.10.0 and today's code. The process that started first owns the network until it stops. */
import { isDeepStrictEqual } from "node:util"
import { assert, describe, layer } from "@effect/vitest"
import { Effect } from "effect"
import { PATIENCE_MS, waitFor, waitUntil } from "../support/wait.ts"
import { isInHistory } from "./checkout.ts"
import { ReleasedProgram, startHistory } from "./deploys/history.ts"

describe.skipIf(!isInHistory("0.10.0"))("beside 0.10.0,", () =>
  layer(ReleasedProgram.layerOf("0.10.0"), { excludeTestServices: true, timeout: PATIENCE_MS })(
    "and after a return to it,",
    (it) => {
      it.effect("an upgrade that declares nothing does all work once, without a fault", () =>
        Effect.gen(function* () {
          const { start, startReleased, trade } = yield* startHistory
          const lineup = { actions: ["pay", "mail", "credit"] } as const
          const ledgers = ["paid", "mailed", "credited"] as const

          const released = yield* startReleased(lineup)
          const current = yield* start(lineup)
          yield* trade(ledgers, released, current)
          yield* Effect.all([released.assertQuiet, current.assertQuiet, released.stop])

          const returned = yield* startReleased(lineup)
          yield* trade(ledgers, current, returned)
          yield* Effect.all([returned.assertQuiet, current.assertQuiet, current.stop])
          yield* trade(ledgers, returned)
          yield* returned.assertQuiet
        }),
      )

      it.effect("pay, which becomes payout, pays each withdrawal under one key", () =>
        Effect.gen(function* () {
          const { start, startReleased, withdraw, settle, setBank, keysOf, heldIn } = yield* startHistory
          const untilCalled = (value: number) =>
            waitUntil(`the bank is asked for ${value}`, () => keysOf(value).length > 0)

          setBank("losing answers")
          const released = yield* startReleased({ actions: ["pay"] })
          yield* untilCalled(yield* withdraw(released))
          const current = yield* start({ actions: ["payout"] })
          yield* untilCalled(yield* withdraw(released, current))
          yield* untilCalled(yield* withdraw(current, released))
          yield* released.stop
          setBank("answering")
          yield* settle("paid")

          const returned = yield* startReleased({ actions: ["pay"] })
          yield* Effect.all([withdraw(returned, current), withdraw(current, returned), settle("paid")])
          setBank("losing answers")
          const stranded = yield* withdraw(current, returned)
          yield* Effect.all([untilCalled(stranded), current.stop])
          setBank("answering")

          // 0.10.0 cannot run the delivery to payout, but says so.
          const last = yield* withdraw(returned)
          yield* waitFor("the last withdrawal is paid", heldIn("paid"), (paid) => paid.includes(last))
          yield* returned.skip("1 hour")
          yield* waitFor("a fault names payout", returned.faults, (all) => all.includes("action_failed payout WARNING"))
          assert.notInclude(yield* heldIn("paid"), stranded)
          yield* returned.stop

          const again = yield* start({ actions: ["payout"] })
          yield* again.retry("payout", "FAILED")
          yield* Effect.all([settle("paid"), again.assertQuiet])
        }),
      )

      // Without payments, a deposit that is mined again is another match, whose credit may precede the revert of the first.
      it.effect.each([
        ["payment", "on", "mined again"],
        ["match", "off", "lost"],
      ] as const)("credit, which becomes book, credits each %s once", ([, payments, fate]) =>
        Effect.gen(function* () {
          const { start, startReleased, mine, fork, settle, heldIn, dueIn } = yield* startHistory
          const startCredit = startReleased({ actions: ["credit"], payments })
          const startBook = start({ actions: ["book"], payments })
          const credited = settle("credited")

          const released = yield* startCredit
          yield* Effect.all([mine(released), credited])
          const current = yield* startBook
          yield* Effect.all([fork(released, fate), credited, mine(released), credited, released.stop])
          yield* Effect.all([fork(current, fate), credited])

          const returned = yield* startCredit
          yield* Effect.all([mine(current), credited, current.stop])
          // 0.10.0 reads again what book has applied. It cannot run the retractions to book, but says so.
          yield* Effect.all([fork(returned, fate), returned.rewind(0), mine(returned)])
          const lacking = Effect.map(heldIn("credited"), (held) =>
            dueIn("credited").filter((one) => !held.includes(one)),
          )
          yield* waitFor("no deposit lacks its credit", lacking, (all) => all.length === 0)
          yield* waitFor(
            "credit is done",
            returned.unfinished,
            (all) => !all.some((one) => /^credit (WAITING|RUNNING)/.test(one)),
          )
          yield* returned.skip("1 hour")
          yield* waitFor("a fault names book", returned.faults, (all) => all.includes("action_failed book WARNING"))
          yield* returned.stop

          const again = yield* startBook
          yield* again.retry("book", "FAILED")
          yield* Effect.all([again.untilFinished, credited, fork(again, fate), credited, again.assertQuiet])
        }),
      )

      it.effect("actions that switch to batches and back work off each backlog once, even that of a killed batch", () =>
        Effect.gen(function* () {
          const { start, startReleased, withdraw, mine, fork, trade, settle } = yield* startHistory
          const lineup = { actions: ["mail", "credit"] } as const
          const ledgers = ["mailed", "credited"] as const
          const owner = yield* startReleased({ ...lineup, runs: "none" })
          const withdrawFour = Effect.replicateEffect(withdraw(owner), 4)

          yield* Effect.all([withdrawFour, mine(owner), mine(owner)])
          const batched = yield* start({ ...lineup, batch: 3 })
          yield* settle(...ledgers)
          for (const ledger of ledgers) assert.strictEqual(Math.max(...batched.batchesOf(ledger)), 3)
          const released = yield* startReleased(lineup)
          yield* trade(ledgers, batched, released)
          yield* Effect.all([released.assertQuiet, released.stop, mine(owner), settle(...ledgers)])
          yield* Effect.all([batched.assertQuiet, batched.stop])

          yield* Effect.all([withdrawFour, fork(owner), mine(owner)])
          const killed = yield* start({ ...lineup, batch: 3, runs: "endless" })
          yield* waitUntil("batches run", () => ledgers.every((ledger) => killed.batchesOf(ledger).length > 0))
          yield* Effect.all([killed.kill, owner.stop])
          const returned = yield* startReleased(lineup)
          yield* Effect.all([returned.skip("10 minutes"), settle(...ledgers), returned.assertQuiet])
        }),
      )

      it.effect("credit, which becomes book with batches and then without, credits each payment once", () =>
        Effect.gen(function* () {
          const { start, startReleased, mine, fork, settle } = yield* startHistory
          const payments = "overlapping"
          const credited = settle("credited")
          /** Leaves the retractions of two credited payments, and later payments, to the next process. */
          const leaveBacklog = (idle: Parameters<typeof mine>[0]) => Effect.all([fork(idle), mine(idle), idle.stop])

          const released = yield* startReleased({ actions: ["credit"], payments })
          yield* Effect.all([mine(released), credited, released.untilFinished, released.stop])
          yield* leaveBacklog(yield* startReleased({ actions: ["credit"], payments, runs: "none" }))

          const batched = yield* start({ actions: ["book"], payments, batch: 1_000 })
          yield* Effect.all([batched.untilFinished, credited])
          assert.isAbove(Math.max(...batched.batchesOf("credited")), 1)
          assert.isBelow(Math.min(...batched.batchesOf("credited")), 0)
          yield* Effect.all([mine(batched), credited, batched.assertQuiet, batched.stop])
          yield* leaveBacklog(yield* start({ actions: ["book"], payments, batch: 1_000, runs: "none" }))

          const single = yield* start({ actions: ["book"], payments })
          yield* Effect.all([single.untilFinished, credited, single.assertQuiet])
        }),
      )

      it.effect("mail, which is retired, gets each event while a process has it, and none in between", () =>
        Effect.gen(function* () {
          const { start, startReleased, withdraw, settle, untilHolds } = yield* startHistory
          const lineup = { actions: ["pay", "mail"] } as const

          const released = yield* startReleased(lineup)
          const current = yield* start({ actions: ["pay"], declared: { retired: ["mail"] } })
          const before = yield* Effect.all([withdraw(released, current), withdraw(current, released)])
          yield* Effect.all([settle("paid", "mailed"), released.stop])
          yield* waitFor("the stop is known", current.ask("{ actions { elsewhere name } }"), ({ actions }) =>
            actions.every(({ elsewhere, name }: any) => name !== "mail" || !elsewhere),
          )
          yield* Effect.all([withdraw(current), settle("paid"), current.assertQuiet])

          const returned = yield* startReleased(lineup)
          const after = yield* Effect.all([withdraw(returned, current), withdraw(current, returned)])
          yield* current.stop
          const last = yield* withdraw(returned)
          yield* Effect.all([settle("paid"), untilHolds("mailed", [...before, ...after, last])])
        }),
      )

      it.effect("the work of two services is done once, or parked with a fault whose retry does it", () =>
        Effect.gen(function* () {
          const { start, startReleased, withdraw, mine, trade, settle, untilHolds } = yield* startHistory
          const actions = ["pay", "credit"] as const
          const ledgers = ["paid", "mailed", "credited", "tallied"] as const
          const mailer = yield* start({ actions: ["mail", "tally"], declared: { service: "mailer" } })
          /** Waits until only these actions have unfinished deliveries, one for each mention, and follows their faults' remedy. */
          const retryParked = Effect.fnUntraced(function* (...parked: ReadonlyArray<string>) {
            const deliveries = parked.map((name) => `${name} PARKED maybe_duplicate`)
            yield* waitFor(`${parked} are parked`, mailer.unfinished, (all) => isDeepStrictEqual(all, deliveries))
            const names = [...new Set(parked)]
            assert.sameMembers(
              yield* mailer.faults,
              names.map((name) => `action_maybe_duplicate ${name} WARNING`),
            )
            for (const name of names) yield* mailer.retry(name, "PARKED")
          })

          // 0.10.0 names no service, so each process runs its own actions for what it stores, and parks the other's.
          const released = yield* startReleased({ actions })
          const [stored, mailed] = yield* Effect.all([withdraw(released, mailer), withdraw(mailer, released)])
          yield* Effect.all([
            mine(mailer),
            settle("tallied"),
            untilHolds("paid", [stored]),
            untilHolds("mailed", [mailed]),
          ])
          yield* retryParked("credit", "credit", "mail", "pay")
          yield* Effect.all([settle(...ledgers), mailer.assertQuiet, released.stop])

          const worker = yield* start({ actions, declared: { service: "worker" } })
          // The match that was stored beside 0.10.0 is parked once it is confirmed.
          yield* Effect.all([mine(mailer), retryParked("credit"), trade(ledgers, mailer, worker)])
          yield* Effect.all([mailer.assertQuiet, worker.stop])

          const returned = yield* startReleased({ actions })
          yield* Effect.all([withdraw(returned, mailer), withdraw(mailer, returned)])
          yield* retryParked("mail", "pay")
          yield* Effect.all([settle(...ledgers), mailer.assertQuiet])
        }),
      )
    },
  ),
)
