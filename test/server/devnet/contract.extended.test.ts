import { assert, describe, it } from "@effect/vitest"
import protocol from "../../../server/devnet/contract/Protocol.json" with { type: "json" }
import artifact from "../../../server/devnet/contract/Token.json" with { type: "json" }
import { compileProtocol, compileToken } from "../../../server/devnet/contract/compile.ts"

describe("the devnet's contracts", () => {
  it("are compiled from the sources beside them; else run node server/devnet/contract/compile.ts", () => {
    assert.deepStrictEqual(compileToken(), artifact)
    assert.deepStrictEqual(compileProtocol(), protocol)
  })
})
