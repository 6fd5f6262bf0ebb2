import { it } from "@effect/vitest"
import { expectToPass } from "./command.ts"

it("the whole system keeps its promises in further large seeds, of which most found a bug once", async () => {
  await expectToPass([], [1, 2, 5, 7, 54, 80, 83, 177, 446])
})
