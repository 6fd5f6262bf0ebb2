import { assert, describe, it } from "@effect/vitest"
import type { HoldCause } from "../../../core/model/hold/record.ts"
import { stepsOf } from "../../../core/model/hold/steps.ts"

const [BACKUP, RESTORE] = ["2027-01-04T02:00:00.000Z", "2027-01-04T18:00:00.000Z"]

const stepsFor = (cause: HoldCause, payouts = true) => {
  const times = { beganAt: Date.parse(RESTORE), missingSince: cause === "restored" ? Date.parse(BACKUP) : null }
  const record = { cause, ...times, holdsPayouts: payouts, holdsNetworks: true, hasReadOn: cause === "commits_lost" }
  return stepsOf(record, { payouts, networks: ["eth"] }, true)
}

describe("the steps of a hold", () => {
  it.each([true, false])("begin with the case that the program's tables are older (payouts: %s)", (payouts) => {
    assert.include(stepsFor("restored", payouts)[0], `your own tables to a time before ${BACKUP}, go back to that time`)
  })

  it.each(["restored", "commits_lost", "event_store_replaced"] as const)(
    "leave no earlier withdrawal to a held delivery after %s, which may be a retried payout or a repeated request",
    (cause) => {
      const step = stepsFor(cause).at(-2)
      assert.include(step, `Reject and refund every other unfinished withdrawal from before ${RESTORE}.`)
      assert.include(step, "cancel each held delivery of a withdrawal that your tables show as finished")
    },
  )

  it("check the ledgers from before the loss, because a payment can be credited long after it was mined", () => {
    assert.include(stepsFor("commits_lost").join(" "), "`blockwatcher reconcile`, from well before the loss.")
  })

  it("bring back the addresses that the copy of an event store lacks, before its credits are repaired", () => {
    assert.match(stepsFor("event_store_replaced").join(" "), /addresses that it lacks.*actions repair.*reconcile/)
  })
})
