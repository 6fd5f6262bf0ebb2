/* What must hold for the exchange of every release. */
import { assert, it } from "@effect/vitest"
import type { Recording } from "./steps.ts"

const isOfDeposit = (entry: string) => /^credit|^revert/.test(entry)

/** Declares the checks of the gate, the credits and the payouts. `due` has the deposits to credit after the upgrade. */
export const declareSharedChecks = (
  { before, after: released }: Recording,
  today: () => Recording["after"],
  due: ReadonlyArray<string>,
): void => {
  it("completes the gate with the hits that it held", () => {
    assert.isEmpty(before.sent["bursts"])
    assert.deepStrictEqual(today().sent["bursts"], ["1", "2", "3", "4", "5", "108", "110", "111", "116", "117"])
  })

  it("credits each waiting deposit once, by the lists of its block, and no other again", () => {
    const credits = due.map((amount) => `credit ${amount}`)
    assert.sameMembers(today().entries.filter(isOfDeposit), [...before.entries.filter(isOfDeposit), ...credits])
  })

  it("calls the bank once for each payout that is due, and for no other", () => {
    const rewards = due.map((amount) => `reward-${amount}`)
    const calls = Object.entries(today().keys).flatMap(([id, keys]) => keys.map(() => id))
    assert.sameMembers(calls, ["in-flight", "failed-once", "unsent", "parked-unpaid", ...rewards])
  })

  it("keeps the key of each payout that the release had begun or queued", () => {
    for (const id of ["in-flight", "failed-once"]) assert.deepStrictEqual(today().keys[id], before.keys[id], id)
    // After its backup, the release went on and paid these.
    for (const id of ["unsent", "parked-unpaid"]) assert.deepStrictEqual(today().keys[id], released.keys[id], id)
  })

  it("reserves and settles each payout once, also one that is requested again", () => {
    const paid = ["finished", "in-flight", "failed-once", "unsent", "parked-paid", "parked-unpaid"]
    assert.sameMembers(
      today().entries.filter((entry) => !isOfDeposit(entry)),
      [...paid.flatMap((id) => [`reserved ${id}`, `paid ${id}`]), "reserved refused", "rejected refused"],
    )
  })
}
