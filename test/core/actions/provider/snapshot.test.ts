import { Socket } from "node:net"
import { assert, describe, it } from "@effect/vitest"
import { Data, Effect, Redacted } from "effect"
import { fromSnapshot, knownClasses, takeSnapshot } from "../../../../core/actions/provider/snapshot.ts"

class Refused extends Data.TaggedError("Refused")<{ readonly details: object }> {
  override get message() {
    return "no funds"
  }
}

const stored = (error: unknown) => JSON.stringify(takeSnapshot(error, knownClasses()))
const inAnotherProcess = <A>(error: A) => fromSnapshot(JSON.parse(stored(error)), knownClasses()) as A

describe("a recorded error without a schema", () => {
  it.effect("has the same tag, message and fields in another process", () =>
    Effect.gen(function* () {
      const details = {
        amount: 2n ** 80n,
        token: "USDC",
        at: new Date(5),
        list: ["bigint", null, undefined, NaN, true, false],
        by: new Map([[1, new Set("a")]]),
        raw: Buffer.from("a"),
      }
      const error = yield* Effect.catchTag(inAnotherProcess(new Refused({ details })), "Refused", Effect.succeed)
      assert.instanceOf(error, Error)
      assert.deepStrictEqual([error.message, error.details], ["no funds", details])
      for (const plain of ["no", 402, { _tag: "No", code: 1 }]) assert.deepStrictEqual(inAnotherProcess(plain), plain)
    }),
  )

  it("holds no credentials, sockets or cycles", () => {
    const error = new Error("POST https://me:hunter2@bank.example/pay?api_key=hunter2 with Bearer hunter2hunter2")
    const headers = { Authorization: "hunter2", "x-api-key": "hunter2" }
    const socket = Object.assign(new Socket(), { written: "hunter2" })
    Object.assign(error, { status: 402, config: { headers, error }, socket, pin: Redacted.make("hunter2") })
    assert.notInclude(stored(error), "hunter2")
    assert.propertyVal(inAnotherProcess(error), "status", 402)
  })
})
