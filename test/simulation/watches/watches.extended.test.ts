import { it } from "@effect/vitest"
import { casesOf } from "../../support/seed.ts"
import { expectToPass, seedsFrom } from "../command.ts"

it("a watch over a simulated chain pages once for each loss and takeover, and for nothing else", async () => {
  await expectToPass(["--watches"], casesOf([5], seedsFrom(6, 8)))
})
