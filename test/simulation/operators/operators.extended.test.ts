import { it } from "@effect/vitest"
import { isSoak, seed } from "../../support/seed.ts"
import { expectToPass, seedsFrom } from "../command.ts"

it("an operator's ordinary changes credit no payment early, and leave the ledgers equal to the chain", async () => {
  await expectToPass(["--operators"], [2, 3, 4, 5, ...(isSoak ? seedsFrom(seed, 20) : [])])
}, 900_000)
