import { assert, it } from "vitest"
import { WebOutage } from "../../../../../../plugins/sources/evm-rpc/reading/functions/outages.ts"

it("each outage of a function's web service is waited for, but only for ten minutes", () => {
  const outage = new WebOutage()
  const waitsAt = (minute: number) => outage.noteFailure(1, minute * 60_000)
  assert.deepStrictEqual([0, 9, 10, 15, 60, 69, 70].map(waitsAt), [true, true, false, false, true, true, false])
  outage.noteSuccess(1)
  assert.isTrue(waitsAt(71))
})
